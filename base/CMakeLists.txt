# Small pure tools and the vocabulary that every other folder shares.
find_library(XXHASH_LIBRARY xxhash REQUIRED)
crema_library(base ${XXHASH_LIBRARY})

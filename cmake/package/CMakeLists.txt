# What `cmake --install` puts where, and the Debian package that CPack makes of it (docs/guide/deploy.md, scripts/package).
include(GNUInstallDirs)

install(TARGETS crema)
# The libraries of a compiler that is newer than the system. They are not linked statically, because CAF must use the same ones.
foreach(library IN LISTS CREMA_RUNTIME)
  cmake_path(GET library FILENAME name)
  file(REAL_PATH ${library} file)
  install(FILES ${file} DESTINATION lib/crema RENAME ${name})
  set_target_properties(crema PROPERTIES INSTALL_RPATH $ORIGIN/../lib/crema)
endforeach()
install(FILES copyright DESTINATION ${CMAKE_INSTALL_DOCDIR})
file(GLOB examples CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/config/*.json)
install(FILES ${examples} DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs/monitoring DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
# Error messages cite these pages as docs/....
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DOCDIR} PATTERN crema.1 EXCLUDE)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/examples DESTINATION ${CMAKE_INSTALL_DOCDIR} PATTERN node_modules EXCLUDE)
install(FILES completion.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME crema)

# Debian wants these two compressed.
function(install_compressed file folder name)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${file})
  execute_process(COMMAND gzip -9nc ${PROJECT_SOURCE_DIR}/${file} OUTPUT_FILE ${CMAKE_CURRENT_BINARY_DIR}/${name}.gz
    COMMAND_ERROR_IS_FATAL ANY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${name}.gz DESTINATION ${folder})
endfunction()
install_compressed(docs/reference/crema.1 ${CMAKE_INSTALL_MANDIR}/man1 crema.1)
install_compressed(CHANGELOG.md ${CMAKE_INSTALL_DOCDIR} changelog)

# A unit names the binary by its whole path, and `--prefix` may change that at the last moment.
# A further argument has the unit's last lines.
function(install_unit unit template description arguments)
  install(CODE "
    set(bindir \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}\")
    set(unit ${unit})
    set(description [[${description}]])
    set(arguments [[${arguments}]])
    set(rest [[${ARGN}]])
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/${template}\" \"${CMAKE_CURRENT_BINARY_DIR}/${unit}.service\" @ONLY)")
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${unit}.service DESTINATION lib/systemd/system)
endfunction()
install_unit(crema crema.service.in "crema, a distributed key-value store"
  "node --config /etc/crema/crema.json $CREMA_OPTIONS")
install_unit(crema-serve crema.service.in "crema, with the port and the dbs of Redis" "serve --dir /var/lib/crema/serve")
install_unit(crema-backup crema-backup.service.in "Backup of the crema cluster" "$CREMA_BACKUP_OPTIONS" "Type=oneshot
# A run that hangs must end before the next one is due, which then continues it.
TimeoutStartSec=23h")
install_unit(crema-backup-follow crema-backup.service.in "Continuous backup of the crema cluster"
  "--follow $CREMA_FOLLOW_OPTIONS" "Restart=on-failure
RestartSec=10

[Install]
WantedBy=multi-user.target")
install(FILES crema-backup.timer DESTINATION lib/systemd/system)

# Only in packages: dpkg keeps what was changed in /etc, `cmake --install` would overwrite it.
install(FILES crema.json DESTINATION /etc/crema COMPONENT configuration EXCLUDE_FROM_ALL)
install(FILES crema.default DESTINATION /etc/default RENAME crema COMPONENT configuration EXCLUDE_FROM_ALL)
foreach(unit crema-serve crema-backup)
  install(FILES ${unit}.default DESTINATION /etc/default RENAME ${unit} PERMISSIONS OWNER_READ OWNER_WRITE
    COMPONENT configuration EXCLUDE_FROM_ALL)
endforeach()

# 0.1.0-1~deb12: the next release of Debian has newer libraries, so its package is an upgrade.
cmake_host_system_information(RESULT system QUERY DISTRIB_ID DISTRIB_VERSION_ID) # debian;12
string(REPLACE ";" "" system "${system}")
string(REPLACE "debian" "deb" system "${system}")

# Debian has a changelog of its packages beside that of the program.
set(CPACK_PACKAGE_CONTACT "The crema developers <crema@localhost>")
string(TIMESTAMP now "%a, %d %b %Y %H:%M:%S +0000" UTC)
set(changelog ${CMAKE_CURRENT_BINARY_DIR}/changelog.Debian)
file(WRITE ${changelog} "crema (${PROJECT_VERSION}-1~${system}) unstable; urgency=medium

  * Release ${PROJECT_VERSION}. What has changed is in changelog.gz.

 -- ${CPACK_PACKAGE_CONTACT}  ${now}
")
execute_process(COMMAND gzip -9nf ${changelog} COMMAND_ERROR_IS_FATAL ANY)
install(FILES ${changelog}.gz DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT configuration EXCLUDE_FROM_ALL)

set(CPACK_GENERATOR DEB)
set(CPACK_INSTALL_CMAKE_PROJECTS "${CMAKE_BINARY_DIR};crema;ALL;/;${CMAKE_BINARY_DIR};crema;configuration;/")
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "distributed key-value store that speaks the protocol of Redis")
set(CPACK_PACKAGE_DESCRIPTION "All nodes are equal, and each bucket chooses its mode: eventual, causal
or strong. After the installation one node runs on the loopback interface.")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE "1~${system}")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS ca-certificates) # For backups to S3 over HTTPS.
set(CPACK_DEBIAN_PACKAGE_SUGGESTS redis-tools)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
  ${CMAKE_CURRENT_SOURCE_DIR}/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/postinst ${CMAKE_CURRENT_SOURCE_DIR}/prerm
  ${CMAKE_CURRENT_SOURCE_DIR}/postrm)
include(CPack)

"""Small disks for nodes: file systems in memory, in a mount namespace of the test process, which vanish with it."""

import ctypes
import errno
import os
import pathlib

CLONE_NEWNS, CLONE_NEWUSER = 0x20000, 0x10000000
MS_REMOUNT, MS_REC, MS_PRIVATE, MNT_DETACH = 0x20, 0x4000, 0x40000, 2
_libc = ctypes.CDLL(None, use_errno=True)


def _check(result, what):
    if result != 0:
        code = ctypes.get_errno()
        raise OSError(code, f"{what}: {os.strerror(code)}")


def own_mounts(case):
    """Skips the test if this process can have no mounts of its own."""
    try:
        if _libc.unshare(CLONE_NEWNS) != 0:
            user, group = os.getuid(), os.getgid()
            _check(_libc.unshare(CLONE_NEWUSER | CLONE_NEWNS), "unshare")
            for name, text in (("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1")):
                pathlib.Path("/proc/self", name).write_text(text)
        _check(_libc.mount(None, b"/", None, ctypes.c_ulong(MS_REC | MS_PRIVATE), None), "make the mounts private")
    except OSError as error:
        case.skipTest(f"no mount namespace can be made ({error})")


class Disk:
    """A file system at `path` until the end of the test. Call own_mounts() first."""

    def __init__(self, case, path, megabytes):
        self.path = path
        path.mkdir(parents=True)
        self._mount(0, megabytes)
        case.addCleanup(lambda: _check(_libc.umount2(bytes(path), MNT_DETACH), "umount"))

    def _mount(self, flags, megabytes):
        _check(_libc.mount(b"tmpfs", bytes(self.path), b"tmpfs", ctypes.c_ulong(flags), b"size=%dm" % megabytes), "mount")

    def resize(self, megabytes):
        self._mount(MS_REMOUNT, megabytes)

    def fill(self):
        """Takes every free byte, as another program would."""
        with open(self.path / "filler", "ab", buffering=0) as filler:
            try:
                while True:
                    filler.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free(self):
        (self.path / "filler").unlink()

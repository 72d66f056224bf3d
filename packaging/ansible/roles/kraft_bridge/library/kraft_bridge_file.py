#!/usr/bin/python
"""Lets root write or check a file on a path that other users can change.

The working directory serves as the directory handle, because Python 2.7 has no `dir_fd`.
"""

import base64
import errno
import grp
import os
import pwd
import stat
import time

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: kraft_bridge_file
short_description: Write or check a file without following another user's link
description: A link is followed only if root controls it, or if it leads to a file of the user who does.
options:
  path: {description: The file., type: path, required: true}
  user: {description: The user that runs Kafka., type: str, required: true}
  content: {description: The new content in base64. Without it the path is only checked., type: str}
  executable: {description: Require that only root can replace the file., type: bool, default: false}
"""

LINKS_MAX = 40
SHARED = stat.S_IWGRP | stat.S_IWOTH
TRUSTED = {0, os.geteuid()}


class UnsafePath(Exception):
    """Another user could redirect the path."""


def status(name):
    """Returns the status of an entry of the working directory, or None if it does not exist."""
    try:
        return os.lstat(name)
    except OSError as error:
        if error.errno != errno.ENOENT:
            raise
        return None


def enter(name, expected):
    """Changes to a directory, unless it was replaced since `expected` was read."""
    os.chdir(name)
    if not os.path.samestat(os.stat("."), expected):
        raise UnsafePath("%s was replaced while it was opened." % name)


def resolve(path, visit, depth=0):
    """Changes to the directory of the file that `path` leads to. Returns the file's name and status.

    Calls `visit` with the name and status of each entry on the way.
    """
    if depth > LINKS_MAX:
        raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
    name = "/" if path.startswith("/") else "."
    entry = status(name)
    for part in filter(None, path.split("/")):
        enter(name, entry)
        directory, name, entry = entry, part, status(part)
        visit(name, entry)
        if entry and stat.S_ISLNK(entry.st_mode):
            link = os.path.abspath(name)
            users = {directory.st_uid, entry.st_uid if directory.st_mode & SHARED else 0} - TRUSTED
            text = os.readlink(name)
            if status(name)[:6] != entry[:6]:
                raise UnsafePath("%s was replaced while it was read." % link)
            name, entry = resolve(text, visit, depth + 1)
            if users - {(entry or status(".")).st_uid}:
                raise UnsafePath(
                    "Root does not control the symbolic link %s, which leads to another user's file. "
                    "Remove the link, or give it and its directory to root." % link
                )
    return name, entry


def group_ids(user):
    """Returns the groups of a user."""
    return {user.pw_gid} | {group.gr_gid for group in grp.getgrall() if user.pw_name in group.gr_mem}


def check_executable(path, user):
    """Fails if Kafka's user, every user, or an owner other than root can replace a file."""

    def visit(name, entry):
        if not entry or stat.S_ISLNK(entry.st_mode):
            return
        is_member = entry.st_mode & stat.S_IWGRP and user.pw_uid not in TRUSTED and entry.st_gid in group_ids(user)
        if entry.st_uid not in TRUSTED or entry.st_mode & stat.S_IWOTH or is_member:
            raise UnsafePath(
                "Root runs this file, but another user can write %s. "
                "Set kraft_bridge_binary to a path that only root can write." % os.path.abspath(name)
            )

    resolve(path, visit)


def access(old, user):
    """Returns the owner, group and mode for new content, which can have secrets that the old one lacked."""
    if not old:
        return user.pw_uid, user.pw_gid, 0o600
    mode = old.st_mode & 0o770
    if user.pw_uid in (0, old.st_uid) or (mode & stat.S_IRGRP and old.st_gid in group_ids(user)):
        return old.st_uid, old.st_gid, mode
    return old.st_uid, user.pw_gid, mode & 0o700 | stat.S_IRGRP


def has_content(name, content):
    """Returns whether a file has exactly this content."""
    with os.fdopen(os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
        return file.read(len(content) + 1) == content


def replace(module, name, old, content, user):
    """Replaces a file in the working directory atomically, and keeps the old one as a backup."""
    temporary = name + ".kraft-bridge-tmp"
    if status(temporary):
        os.unlink(temporary)
    uid, gid, mode = access(old, user)
    with os.fdopen(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        file.write(content)
        file.flush()
        os.fchown(file.fileno(), uid, gid)
        os.fchmod(file.fileno(), mode)
        os.fsync(file.fileno())
    if old:
        module.set_context_if_different(temporary, module.selinux_context(name), False)
        # Only Python 3 may follow a link here.
        options = {"follow_symlinks": False} if hasattr(os, "supports_follow_symlinks") else {}
        os.link(name, "%s.%d.%s~" % (name, os.getpid(), time.strftime("%Y-%m-%d@%H:%M:%S")), **options)
    os.rename(temporary, name)


def run(module, user):
    """Returns whether the file was changed."""
    path, content = os.path.abspath(module.params["path"]), module.params["content"]
    if module.params["executable"]:
        check_executable(path, user)
    name, old = resolve(path, lambda *_: None)
    if old and not stat.S_ISREG(old.st_mode):
        raise UnsafePath("It is not a regular file. Remove it.")
    if content is None or (old and has_content(name, base64.b64decode(content))):
        return False
    replace(module, name, old, base64.b64decode(content), user)
    return True


def main():
    """Runs the module."""
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "required": True},
            "user": {"type": "str", "required": True},
            "content": {"type": "str", "no_log": True},
            "executable": {"type": "bool", "default": False},
        }
    )
    name = module.params["user"]
    try:
        user = pwd.getpwuid(int(name)) if name.isdigit() else pwd.getpwnam(name)
    except KeyError:
        module.fail_json(msg="The user %s does not exist. Create it, or set kraft_bridge_user." % name)
    try:
        module.exit_json(changed=run(module, user))
    except (EnvironmentError, UnsafePath) as error:
        module.fail_json(msg="%s: %s" % (module.params["path"], error))


if __name__ == "__main__":
    main()

"""Modules that the Python tests share. Each folder that imports them has a symbolic link `support` to this one."""

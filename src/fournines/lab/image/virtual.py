"""The image of a lab with virtual machines: what Debian's installer would put on a server besides."""

from __future__ import annotations

from dataclasses import replace

from fournines.lab.image.recipe import Recipe

PACKAGES = ("apparmor", "e2fsprogs", "ifenslave", "initramfs-tools", "linux-image-amd64")
# A small initramfs, which an emulated CPU unpacks quickly. virtio_net is in it so that no interface is still
# called eth0 when another is to get that name. Disks get their names in the order of the slots only if sd_mod
# is loaded before the SCSI adapter's driver finds them.
_INITRAMFS = ('mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"'
              ' "$1/etc/modprobe.d" && echo "softdep virtio_scsi pre: sd_mod" >"$1/etc/modprobe.d/lab.conf"'
              ' && printf "MODULES=list\\nRESUME=none\\nFSTYPE=ext4\\n" >"$1/etc/initramfs-tools/conf.d/lab"'
              ' && printf "%s\\n" virtio_pci sd_mod virtio_scsi virtio_net crc32c_generic ext4'
              ' >"$1/usr/share/initramfs-tools/modules.d/lab"')
_PRESET = "etc/systemd/system-preset/00-fournines-apparmor.preset", "enable apparmor.service\n"
# Each login would start one, which takes seconds under emulation.
_UNWANTED = ("user@.service",)


def virtual_recipe(recipe: Recipe) -> Recipe:
    """``recipe`` with a kernel. The lab's containers use the same image."""
    return replace(recipe, packages=tuple(sorted({*recipe.packages, *PACKAGES})),
                   hooks=(("essential", _INITRAMFS), *recipe.hooks), files=(*recipe.files, _PRESET),
                   unwanted=(*recipe.unwanted, *_UNWANTED))

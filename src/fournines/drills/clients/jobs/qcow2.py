"""Reads the start of the disk in a qcow2 file, so that a volume's contents can be checked without QEMU.

The format is in QEMU's docs/interop/qcow2.rst. Only what ``qemu-img convert`` writes is supported: no backing
file, no encryption, and clusters that are plain or compressed with zlib.
"""

from __future__ import annotations

import struct
import zlib

MAGIC = b"QFI\xfb"
_HEADER = struct.Struct(">4sIQIIQIIQ")
_FEATURES_AT = 72
_OFFSET_MASK = 0x00FF_FFFF_FFFF_FE00
_COMPRESSED, _ALL_ZEROS = 1 << 62, 1
_SECTOR = 512


def read_start(file: bytes, length: int) -> bytes:
    """The first ``length`` bytes of the disk. Raises ValueError for a file that cannot be read."""
    try:
        magic, version, backing, _, cluster_bits, _, encryption, _, l1_offset = _HEADER.unpack_from(file)
        if magic != MAGIC:
            raise ValueError("it is not a qcow2 file")
        if backing or encryption or (version > 2 and _entry(file, _FEATURES_AT, 0)):
            raise ValueError("it uses qcow2 features that are not supported")
        count = -(-length // (1 << cluster_bits))
        return b"".join(_cluster(file, l1_offset, cluster_bits, index) for index in range(count))[:length]
    except (struct.error, zlib.error) as problem:
        raise ValueError(f"the qcow2 file is damaged: {problem}") from None


def _cluster(file: bytes, l1_offset: int, cluster_bits: int, index: int) -> bytes:
    size = 1 << cluster_bits
    l1_index, l2_index = divmod(index, size // 8)
    l2_offset = _entry(file, l1_offset, l1_index) & _OFFSET_MASK
    entry = _entry(file, l2_offset, l2_index) if l2_offset else 0
    if entry & _COMPRESSED:
        offset_bits = 62 - (cluster_bits - 8)
        more_sectors, offset = divmod(entry & (_COMPRESSED - 1), 1 << offset_bits)
        compressed = file[offset:offset + (more_sectors + 1) * _SECTOR]
        return zlib.decompressobj(-zlib.MAX_WBITS).decompress(compressed, size)
    offset = entry & _OFFSET_MASK
    if not offset or entry & _ALL_ZEROS:
        return bytes(size)
    return file[offset:offset + size]


def _entry(file: bytes, table_offset: int, index: int) -> int:
    return int(struct.unpack_from(">Q", file, table_offset + 8 * index)[0])

"""Tests of the lab itself. They share three booted nodes, and leave them as they found them."""

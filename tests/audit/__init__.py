"""Tests of the audit: each rule on a planted fault, its inputs, and Fournines' own rendered files."""

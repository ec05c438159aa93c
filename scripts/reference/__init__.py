"""Generates the reference pages in docs/reference from the code. Run: python3 -m scripts.reference"""

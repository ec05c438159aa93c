"""Aliyun's own client of OSS."""
import site

from tests.lib import packages


def folder():
    """The folder with its packages."""
    return packages.installed("oss", "Aliyun's client of OSS")


def load():
    """The module alibabacloud_oss_v2."""
    site.addsitedir(str(folder()))
    import alibabacloud_oss_v2
    return alibabacloud_oss_v2

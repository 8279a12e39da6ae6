"""The check of libraries and symbol versions."""

from .symbols import too_new


def listing(library: str, *versions: str) -> str:
    return f"  NEEDED               {library}\n" + "".join(
        f"    0x069691b4 0x00 05 {version}\n" for version in versions)


def test_what_the_oldest_hosts_have_is_accepted() -> None:
    assert not too_new(listing("libc.so.6", "GLIBC_2.2.5", "GLIBC_2.34", "Base", "DM_1_02_97"))


def test_newer_and_unknown_versions_are_found() -> None:
    versions = ["GLIBC_2.35", "GLIBC_ABI_DT_RELR", "GLIBCXX_3.4.30", "CURL_OPENSSL_4"]
    assert too_new(listing("libc.so.6", *versions)) == versions


def test_a_library_of_debian_is_found() -> None:
    assert too_new(listing("libgrpc++.so.1.51")) == ["libgrpc++.so.1.51"]

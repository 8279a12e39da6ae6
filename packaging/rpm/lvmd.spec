# Packs the files of the Debian package. `./dev package` defines `lvmd_version` and `lvmd_tree`.
Name: lvmd
Version: %{lvmd_version}
Release: 1
Summary: Service that manages LVM volumes for Kubernetes and other clients
License: Apache-2.0
Requires: lvm2 >= 2.03.11, device-mapper-persistent-data, systemd, systemd-udev, kmod, curl, e2fsprogs, xfsprogs
Recommends: ca-certificates
Suggests: mdadm

%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global __provides_exclude_from ^/usr/lib/lvmd/
%global __requires_exclude ^libprometheus-cpp

%description
lvmd creates, expands, snapshots, mounts, backs up and removes the LVM volumes
of a node. It serves gRPC on Unix sockets, is the CSI node plugin for kubelet,
and is a drop-in replacement for the lvmd of TopoLVM.

%install
cp -a %{lvmd_tree}/etc %{lvmd_tree}/usr %{buildroot}/
rm -r %{buildroot}/usr/share/initramfs-tools %{buildroot}/usr/share/lintian
rm %{buildroot}/usr/share/doc/lvmd/changelog.gz %{buildroot}/usr/share/doc/lvmd/copyright
install -D -m 644 %{_sourcedir}/LICENSE %{buildroot}/usr/share/licenses/lvmd/LICENSE
# Only Debian has ".1" at the end of these names.
for program in %{buildroot}/usr/libexec/lvmd/lvmd-* %{buildroot}/usr/sbin/lvmd; do
  for library in $(patchelf --print-needed $program | grep '^libdevmapper'); do
    patchelf --replace-needed $library ${library%%.1} $program
  done
done

%pre
# rpm would replace the files of TopoLVM's lvmd without asking. Those of `meson install` may go.
if [ $1 = 1 ] && [ ! -e /usr/libexec/lvmd/lvmd-server ] && [ ! -e /usr/lib/lvmd/lvmd-server ]; then
  for file in /usr/lib/systemd/system/lvmd.service /usr/sbin/lvmd; do
    [ -e $file ] || continue
    echo "$file belongs to another program: move its unit to /etc/systemd/system, and its binary to /opt/sbin" >&2
    exit 1
  done
fi

%post
if [ $1 = 1 ]; then /usr/libexec/lvmd/host-setup installed; else /usr/libexec/lvmd/host-setup upgraded; fi

%preun
if [ $1 = 0 ]; then /usr/libexec/lvmd/host-setup removing; fi

%postun
if [ $1 = 0 ] && [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi

%files
%license /usr/share/licenses/lvmd
%doc /usr/share/doc/lvmd
%dir /etc/topolvm
/usr/bin/lvmctl
/usr/sbin/lvmd
/usr/sbin/mount.lvmd
/usr/lib/lvmd
/usr/libexec/lvmd
/usr/lib/dracut/dracut.conf.d/*
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/lib/tmpfiles.d/*
/usr/lib/udev/rules.d/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/lvmd
/usr/share/man/man*/*
/usr/share/zsh/site-functions/*

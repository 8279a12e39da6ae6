"""Makes the container images of lvmd-reconciler, csi-controller and the installer; see
packaging/container/README.md."""

from .build import IMAGES, INSTALLER, PROGRAMS, Image, build_image, build_installer
from .errors import ImageError

__all__ = ["IMAGES", "INSTALLER", "PROGRAMS", "Image", "ImageError", "build_image", "build_installer"]

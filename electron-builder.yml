# Packages of the desktop app. `npm run package:console` builds what goes in and calls electron-builder with this.
appId: io.github.submarine-docker-cluster.console
productName: Submarine Console
# Stated because the package is a development dependency that is only types where its binary cannot be fetched.
electronVersion: 46.0.0
# Nothing is uploaded anywhere by a build.
publish: null
# The main process is bundled and has no native module: nothing to compile, and no compiler to need.
npmRebuild: false
extraMetadata:
  # A .deb is refused without a home page, and the project has none: this is where an agent on this computer answers.
  homepage: https://localhost:7460/
directories:
  output: dist/desktop
  # icon.png here becomes the icon of all systems.
  buildResources: resources/icons
# An allow-list: main and preload are bundles, so no node_modules; the console is static files.
files:
  - package.json
  - main/out/**
  - renderer/dist/**
  - '!node_modules/**'
asar: true
# The signed agent packages that the app installs on hosts. The local cluster unpacks one of them.
extraResources:
  - from: dist/desktop-agents
    to: agents
# The binary loads only this app, and cannot be used as Node.js.
electronFuses:
  runAsNode: false
  enableNodeOptionsEnvironmentVariable: false
  enableNodeCliInspectArguments: false
  enableCookieEncryption: true
  onlyLoadAppFromAsar: true
  # Has no effect on Linux, where asar integrity is not implemented.
  enableEmbeddedAsarIntegrityValidation: true
  loadBrowserProcessSpecificV8Snapshot: false
  grantFileProtocolExtraPrivileges: false
  # Changing fuses breaks Electron's signature, and Apple silicon runs no program without a valid one.
  resetAdHocDarwinSignature: true
linux:
  # Ubuntu 24.04 forbids unprivileged user namespaces, and only a package can install the AppArmor profile that lets
  # Chromium's sandbox run. An AppImage stays blank there, so we build none.
  target:
    - target: deb
      arch: [x64, arm64]
    - target: tar.gz
      arch: [x64, arm64]
  category: Science
  maintainer: submarine-docker-cluster
  synopsis: Desktop console for submarine-docker-cluster
  description: Manage the experiments, logs, metrics and nodes of a cluster from your desktop.
  executableName: submarine-console
  # package.ts gives the product a name without spaces on Linux.
  desktop:
    entry:
      Name: Submarine Console
  # Names the menu entry after desktopName in package.json. Otherwise, docks show a generic icon for the window.
  syncDesktopName: true
  # The cluster hands it out under this name, so no spaces.
  artifactName: submarine-console_${version}_${arch}.${ext}
deb:
  packageName: submarine-console
win:
  target:
    - target: nsis
      arch: [x64]
    - target: portable
      arch: [x64]
  artifactName: submarine-console_${version}_${arch}.${ext}
portable:
  # Not the installer's name, which would be overwritten; releases take installers alone.
  artifactName: submarine-console_${version}_${arch}_portable.${ext}
nsis:
  # For one user, without administrator rights: lab machines rarely grant them.
  oneClick: true
  perMachine: false
mac:
  target:
    - target: dmg
      arch: [arm64, x64]
    - target: zip
      arch: [arm64, x64]
  category: public.app-category.developer-tools
  # Without this text, macOS 15 may block the local network, and not ask the user.
  extendInfo:
    NSLocalNetworkUsageDescription: The app connects to the servers of your cluster.
  artifactName: submarine-console_${version}_${arch}.${ext}

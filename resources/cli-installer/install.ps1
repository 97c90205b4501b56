# Installs the submarine CLI from a cluster, for the current user. The agent fills in its address and key.
# Everything is in one block, so that a partial download does nothing and no variable stays in the user's shell.
& {
  $ErrorActionPreference = 'Stop'
  $needed = 'The CLI needs Node.js @MIN_NODE_VERSION@ or newer'
  $remedy = 'Install Node.js, then run this command in a new PowerShell window.'
  if (-not (Get-Command node -CommandType Application -ErrorAction SilentlyContinue)) {
    throw "$needed, but node is not on your PATH. $remedy"
  }
  $nodeVersion = node --version
  if ([version]($nodeVersion -replace '^v|-.*$') -lt [version]'@MIN_NODE_VERSION@') {
    throw "$needed, but this computer has $nodeVersion. $remedy"
  }

  $directory = Join-Path (Join-Path $env:LOCALAPPDATA 'Programs') 'submarine'
  $null = [IO.Directory]::CreateDirectory($directory)
  $cli = Join-Path $directory 'submarine.mjs'
  # An earlier installation is replaced only after the new one has run.
  $download = Join-Path $directory 'download.mjs'
  try {
    curl.exe -fsS @CURL_OPTIONS@ -o $download '@ORIGIN@/api/v2/cli/submarine.mjs'
    if ($LASTEXITCODE -ne 0) {
      throw 'Cannot download submarine.mjs from @ORIGIN@. If the agent runs from source, run `npm run build` on its host.'
    }
    $version = node $download --version
    if ($LASTEXITCODE -ne 0) { throw 'The downloaded CLI does not start. See the error above.' }
    Move-Item -Force -LiteralPath $download -Destination $cli
  } finally {
    [IO.File]::Delete($download)
  }
  # A .cmd file runs under every execution policy, and in cmd.exe too.
  Set-Content -LiteralPath (Join-Path $directory 'submarine.cmd') -Encoding Ascii -Value '@setlocal', '@set "NODE_COMPILE_CACHE=%~dp0compiled"', '@node "%~dp0submarine.mjs" %*'
  Write-Host "Installed submarine $version in $directory."

  node $cli context add '@ORIGIN@' --trust-fingerprint '@CA_SHA256@'
  if ($LASTEXITCODE -ne 0) { throw 'Cannot save the address of the cluster. See the error above.' }

  $separator = [IO.Path]::PathSeparator
  if (($env:PATH -split $separator) -notcontains $directory) {
    $env:PATH = "$directory$separator$env:PATH"
    Write-Host "`n$directory is on your PATH in this window only. To add it permanently, run:"
    Write-Host '  [Environment]::SetEnvironmentVariable("Path", "$env:LOCALAPPDATA\Programs\submarine;" + [Environment]::GetEnvironmentVariable("Path", "User"), "User")'
  }
}

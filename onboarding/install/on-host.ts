/**
 * The marker file that exists from the first change until the installation is complete. The scripts in this module run on
 * the host, and each may be interrupted at any point and run again.
 */
export const marker = '/etc/submarine/onboarding'
const settings = '/etc/submarine/agent.env'
const lib = '/usr/lib/submarine'
const data = '/var/lib/submarine'
/** Mount points cannot be deleted, so it is enough that no file is left. */
const deleteData = (glob: string) => `rm -rf ${data}${glob} 2>/dev/null || [ -z "$(find ${data} -type f)" ]`
const log = '/var/log/submarine.log'
/** The output of the last fix. */
export const fixLog = '/var/log/submarine-fix.log'
/** The commands that revert fixes: their firewall rules and Docker's live-restore. */
export const undoFile = '/etc/submarine/undo-fixes.sh'
const supervisor = '/run/submarine.pid'

/** Takes a lock, because a script from a lost connection may still be running. */
const withLock = `set -e
mkdir -p /run/lock
exec 9>/run/lock/submarine-onboarding
command -v flock >/dev/null && flock -w 120 9`

/** Quotes text for a POSIX shell. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Creates and prints a private upload directory, so that no other user can replace the bundle. */
export const uploadDirectoryScript = `directory=/var/tmp/submarine-$(id -u)
mkdir -m 700 "$directory" 2>/dev/null
[ -d "$directory" ] && [ ! -L "$directory" ] && [ "$(stat -c %u "$directory")" = "$(id -u)" ] && chmod 700 "$directory" && echo "$directory"`

export const digestScript = (file: string): string => `sha256sum ${quoted(file)} | cut -d ' ' -f 1`

export const installScript = (file: string, sha256: string): string => `${withLock}
work=$(dirname ${quoted(file)})/unpacked
rm -rf "$work"
mkdir -m 700 "$work"
tar -xzf ${quoted(file)} -C "$work" --no-same-owner
mkdir -p /etc/submarine
[ -e ${marker} ] || (umask 077; echo begun >${marker})
# Run through sh, because /var/tmp may be mounted noexec.
sh "$work"/*/install.sh
rm -rf "$work"
# The checksum says that the installation is complete, so it must not reach the disk before the files do.
sync -f ${lib} /etc
echo "${sha256}" >${lib}/bundle.sha256`

/** Prints what an earlier run or the Debian package has already installed. */
export const stateScript = `sed 's/^/installed=/' ${lib}/bundle.sha256 2>/dev/null
grep -qs '^started' ${marker} && echo started=yes
echo "hostname=$(uname -n)"
dpkg-query -S ${lib}/bin/submarine >/dev/null 2>&1 && echo packaged=yes
sed -n 's/^SUBMARINE_ADMIN_PASSWORD="\\(.*\\)"$/password=\\1/p' ${settings} 2>/dev/null
sed -n 's/^SUBMARINE_OPTIONS=.*--advertise \\([^ "]*\\).*/advertise=\\1/p' ${settings} 2>/dev/null
true`

export interface Settings {
  readonly firstStart: string
  readonly options: string
  readonly password?: string
}

/** Replaces the settings that the installer manages, and preserves all other lines of the file. */
export const settingsScript = ({ firstStart, options, password }: Settings): string => `${withLock}
umask 077
[ -e ${marker} ] || echo begun >${marker}
{
  grep -v '^SUBMARINE_FIRST_START=\\|^SUBMARINE_OPTIONS=\\|^SUBMARINE_ADMIN_PASSWORD=' ${settings} || true
  echo ${quoted(`SUBMARINE_FIRST_START="${firstStart}"`)}
  echo ${quoted(`SUBMARINE_OPTIONS="${options}"`)}
  ${password === undefined ? '' : `echo ${quoted(`SUBMARINE_ADMIN_PASSWORD="${password}"`)}`}
} >${settings}.new
mv -f ${settings}.new ${settings}
sync -f /etc/submarine`

const stopped = `if [ -d /run/systemd/system ]; then systemctl stop submarine 2>/dev/null || true
else
  pid=$(cat ${supervisor} 2>/dev/null || true)
  if [ -n "$pid" ] && grep -qs supervise /proc/$pid/cmdline; then
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
  fi
  rm -f ${supervisor}
fi`

/** Restarts the agent with the current settings. Without systemd, the supervisor script runs it. */
export const startScript = `${withLock}
${stopped}
# An agent rejects a half-created data directory. Without an identity it holds nothing of value.
if grep -qs '^started' ${marker} && ! [ -e ${data}/identity.json ] && ! [ -e ${data}/recovery ]; then ${deleteData('/*')}; fi
echo started >>${marker}
sync ${marker}
if [ -d /run/systemd/system ]; then
  systemctl reset-failed submarine 2>/dev/null || true
  systemctl enable --now submarine 2>&1
else
  setsid sh -c 'echo $$ >${supervisor}; exec ${lib}/bin/supervise' </dev/null >>${log} 2>&1 9>&- &
fi`

/** Prints `alive=yes` if systemd or the supervisor script is running the agent. */
export const aliveScript = `if [ -d /run/systemd/system ]; then
  case $(systemctl is-active submarine) in active | activating) echo alive=yes ;; esac
else
  pid=$(cat ${supervisor} 2>/dev/null)
  [ -n "$pid" ] && grep -qs supervise /proc/$pid/cmdline && echo alive=yes
fi
true`

export const logScript = `if [ -d /run/systemd/system ]; then journalctl -u submarine -n 40 --no-pager -o cat
else tail -n 40 ${log}; fi`
export const logCommand = `journalctl -u submarine || less ${log}`

export const caScript = `cat ${data}/tls/ca.pem`

/** Deletes the initial password and join token, then the uploaded bundle, and last the marker file. */
export const finishScript = (uploadDirectory: string): string => `${withLock}
umask 077
sed '/^SUBMARINE_ADMIN_PASSWORD=/d; s/^SUBMARINE_FIRST_START=.*/SUBMARINE_FIRST_START=""/' ${settings} >${settings}.new
mv -f ${settings}.new ${settings}
rm -rf ${quoted(uploadDirectory)}
rm -f ${marker}
sync -f /etc/submarine`

/** Deletes the agent's own entries of the store directories that `$data` names. The Debian package's postrm does the same. */
export const deleteStoreScript = `sed -n 's/^ *"path": "\\(.*\\)",$/\\1/p' "$data/store.json" 2>/dev/null | while read -r store; do
  if id=$(cat "$store/submarine-store.id" 2>/dev/null) && grep -qF "\\"$id\\"" "$data/store.json"; then
    for name in blobs streams tasks trees sandbox scratch node reserve submarine-store.id; do
      rm -rf --one-file-system "\${store:?}/$name"
    done
    rmdir "$store" 2>/dev/null || true
  else
    echo "The store directory $store was not found, and was not deleted. Its disk may not be mounted."
  fi
done`

/** Removes the tasks' networks that no task uses, which gives their subnets back to the host, and their firewall chains. */
const removeNetworks = `d='timeout 60 docker -H unix:///var/run/docker.sock'
for id in $($d network ls -q --filter label=submarine.cluster 2>/dev/null); do
  $d network rm "$id" >/dev/null 2>&1 || continue
  for table in iptables ip6tables; do
    $table -S | sed -n "s/^-A \\(.* -j SUBMARINE-br-$id\\)$/-D \\1/p" | xargs -r -L 1 $table &&
      $table -F "SUBMARINE-br-$id" && $table -X "SUBMARINE-br-$id" || true
  done 2>/dev/null
done`

/** Uninstalls the agent, and reverts what `undoFile` lists. With `whole`, it also deletes the data and store directories. */
export const removeScript = (uploadDirectory: string, whole: boolean): string => `${withLock}
${stopped}
${removeNetworks}
[ ! -e ${undoFile} ] || sh ${undoFile} >/dev/null || true
if dpkg-query -S ${lib}/bin/submarine >/dev/null 2>&1; then apt-get purge -y submarine-agent
elif [ -x ${lib}/uninstall.sh ]; then ${lib}/uninstall.sh >/dev/null; fi
rm -rf ${quoted(uploadDirectory)} /etc/submarine ${lib} ${lib}.new ${lib}.old ${log} ${log}.* ${fixLog}
data=${data}
${whole ? `${deleteStoreScript}\n${deleteData('')}` : ''}
rm -f /run/lock/submarine-onboarding`

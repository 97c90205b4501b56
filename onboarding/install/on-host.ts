/**
 * What runs on the host, as root, step by step. Each script may be cut off anywhere and run again. `/etc/submarine/onboarding`
 * is there from the first change until all is done.
 */
export const journal = '/etc/submarine/onboarding'
const settings = '/etc/submarine/agent.env'
const lib = '/usr/lib/submarine'
const data = '/var/lib/submarine'
/** Mount points cannot be deleted, so it is enough that no file is left. */
const deleteData = (glob: string) => `rm -rf ${data}${glob} 2>/dev/null || [ -z "$(find ${data} -type f)" ]`
const log = '/var/log/submarine.log'
const supervisor = '/run/submarine.pid'

/** One at a time: a script that was cut off from us may still be at work. */
const alone = `set -e
mkdir -p /run/lock
exec 9>/run/lock/submarine-onboarding
command -v flock >/dev/null && flock -w 120 9`

/** In single quotes, for a shell. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** A folder of the user's own, where nobody else can put anything in the bundle's place. */
export const landingScript = `folder=/var/tmp/submarine-$(id -u)
mkdir -m 700 "$folder" 2>/dev/null
[ -d "$folder" ] && [ ! -L "$folder" ] && [ "$(stat -c %u "$folder")" = "$(id -u)" ] && chmod 700 "$folder" && echo "$folder"`

export const digestScript = (file: string): string => `sha256sum ${quoted(file)} | cut -d ' ' -f 1`

export const installScript = (file: string, sha256: string): string => `${alone}
work=$(dirname ${quoted(file)})/unpacked
rm -rf "$work"
mkdir -m 700 "$work"
tar -xzf ${quoted(file)} -C "$work" --no-same-owner
mkdir -p /etc/submarine
[ -e ${journal} ] || (umask 077; echo begun >${journal})
# Not by itself: where temporary files lie, programs may be forbidden to start.
sh "$work"/*/install.sh
rm -rf "$work"
echo "${sha256}" >${lib}/bundle.sha256`

/** What of an earlier run, or of others' work, is there. */
export const stateScript = `sed 's/^/installed=/' ${lib}/bundle.sha256 2>/dev/null
grep -qs '^started' ${journal} && echo started=yes
dpkg-query -S ${lib}/bin/submarine >/dev/null 2>&1 && echo packaged=yes
sed -n 's/^SUBMARINE_ADMIN_PASSWORD="\\(.*\\)"$/password=\\1/p' ${settings} 2>/dev/null
true`

export interface Settings {
  readonly firstStart: string
  readonly options: string
  readonly password?: string
}

/** The settings that are ours are replaced; what else somebody wrote into the file stays. */
export const settingsScript = ({ firstStart, options, password }: Settings): string => `${alone}
umask 077
[ -e ${journal} ] || echo begun >${journal}
{
  grep -v '^SUBMARINE_FIRST_START=\\|^SUBMARINE_OPTIONS=\\|^SUBMARINE_ADMIN_PASSWORD=' ${settings} || true
  echo ${quoted(`SUBMARINE_FIRST_START="${firstStart}"`)}
  echo ${quoted(`SUBMARINE_OPTIONS="${options}"`)}
  ${password === undefined ? '' : `echo ${quoted(`SUBMARINE_ADMIN_PASSWORD="${password}"`)}`}
} >${settings}.new
mv -f ${settings}.new ${settings}`

const stopped = `if [ -d /run/systemd/system ]; then systemctl stop submarine 2>/dev/null || true
else
  pid=$(cat ${supervisor} 2>/dev/null || true)
  if [ -n "$pid" ] && grep -qs supervise /proc/$pid/cmdline; then
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
  fi
  rm -f ${supervisor}
fi`

/** With fresh settings, so what runs is ended first. Without systemd a script does what its service would. */
export const startScript = `${alone}
${stopped}
# An agent that was cut off while it made its folder refuses what it left there; without an identity nothing counts.
if grep -qs '^started' ${journal} && ! [ -e ${data}/identity.json ] && ! [ -e ${data}/recovery ]; then ${deleteData('/*')}; fi
echo started >>${journal}
if [ -d /run/systemd/system ]; then
  systemctl reset-failed submarine 2>/dev/null || true
  systemctl enable --now submarine 2>&1
else
  setsid sh -c 'echo $$ >${supervisor}; exec ${lib}/bin/supervise' </dev/null >>${log} 2>&1 9>&- &
fi`

/** Whether something keeps the agent running, and what it said last where not. */
export const lifeScript = `if [ -d /run/systemd/system ]; then
  case $(systemctl is-active submarine) in active | activating) echo alive=yes ;; esac
else
  pid=$(cat ${supervisor} 2>/dev/null)
  [ -n "$pid" ] && grep -qs supervise /proc/$pid/cmdline && echo alive=yes
fi
true`

export const logScript = `if [ -d /run/systemd/system ]; then journalctl -u submarine -n 40 --no-pager -o cat
else tail -n 40 ${log}; fi`
export const logCommand = `journalctl -u submarine || less ${log}`

export const authorityScript = `cat ${data}/tls/ca.pem`

/** Secrets of the beginning go, then what was sent, and last the word that something is unfinished. */
export const finishScript = (landing: string): string => `${alone}
umask 077
sed '/^SUBMARINE_ADMIN_PASSWORD=/d; s/^SUBMARINE_FIRST_START=.*/SUBMARINE_FIRST_START=""/' ${settings} >${settings}.new
mv -f ${settings}.new ${settings}
rm -rf ${quoted(landing)}
rm -f ${journal}`

/** Everything of ours on the host; `whole`: with its data, and what it has of its cluster is then lost. */
export const removeScript = (landing: string, whole: boolean): string => `${alone}
${stopped}
if dpkg-query -S ${lib}/bin/submarine >/dev/null 2>&1; then apt-get purge -y submarine-agent
elif [ -x ${lib}/uninstall.sh ]; then ${lib}/uninstall.sh; fi
rm -rf ${quoted(landing)} /etc/submarine ${log} ${log}.*
${whole ? deleteData('') : ''}
rm -f /run/lock/submarine-onboarding`

// Commands to copy. They carry what they need to connect, and a note names what they cannot carry.
import { Copy, usePage } from './parts.jsx'
import { t, visible } from './text.js'

const passwords = { 'redis-cli': 'REDISCLI_AUTH', 'ringcache proxy': 'RINGCACHE_UPSTREAM_PASSWORD', ringcache: 'RINGCLI_PASSWORD' }
const certificates = { 'redis-cli': '--cert, --key', 'ringcache proxy': '--upstream-tls-cert, --upstream-tls-key', ringcache: '--tls-cert, --tls-key' }
const kindOf = command => Object.keys(passwords).find(kind => command.startsWith(kind + ' '))

export const shellWord = word => (/^[\w.:/-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)

// connected adds the user and TLS to a command that has its address. A saved incident has no access.
export function connected(command, access) {
  const kind = kindOf(command), flags = access?.flags[kind]
  if (!flags) return command
  const plain = command.replace(/ --tls(?= |$)/, '') // the flags have it too
  return kind == 'redis-cli' ? kind + flags + plain.slice(kind.length) : plain + flags
}

// unbroken keeps a line from ending after the dashes of a flag.
const unbroken = text => text.split(/( )/).map(word => (word.startsWith('--') ? <span>{word}</span> : word))

// Command shows a command as it is, or with connect as connected makes it. quiet leaves the note out.
export function Command({ text, connect, quiet, access: given }) {
  const { session } = usePage(), access = given ?? session?.access, kind = kindOf(text)
  const command = connect ? connected(text, access) : text
  const notes = quiet || !kind ? '' : [
    access?.password && t('commandPassword', passwords[kind]),
    access?.certificate && t('commandCertificate', certificates[kind]),
    access?.authority && t('commandAuthority'),
  ].filter(Boolean).join(' ')
  return (
    <div>
      <div class="command"><code>{unbroken(visible(command))}</code><Copy text={() => command} /></div>
      {notes && <p class="note">{notes}</p>}
    </div>
  )
}

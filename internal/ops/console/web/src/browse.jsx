// Keys: which prefixes take the memory, the keys that begin with one, and a single key.
import { useEffect, useState } from 'preact/hooks'
import { get, news, useData } from './api.js'
import { Act, Card, Empty, Facts, Field, Form, Key, Meter, NodeLink, Pending, Silent, Table, Tag, usePage } from './parts.jsx'
import { go, href } from './route.js'
import { bytes, count, duration, percent, t, visible, when } from './text.js'

const enough = 25 // keys, before the reader is asked for more
const maxPages = 10 // for one click, since each costs every node a scan
const maxListed = 1000

const link = (route, change) => href('keys', { prefix: route.prefix, db: route.db, at: null, ...change })
const length = k => (k.type == 'string' ? bytes(k.length) : t('elements', count(k.length)))
const lifetime = (k, now) => (k.deadline ? duration(k.deadline - now) : t('noTTL'))

// useKeyPages follows the cursor until it has enough keys to show. more goes on from there.
function useKeyPages(prefix, db) {
  const [state, setState] = useState({ keys: [], cursor: 0, busy: true }), [round, setRound] = useState(0)
  useEffect(() => {
    let ended, { keys, cursor, silent = [] } = state
    const had = keys.length
    async function follow() {
      for (let pages = 1, busy = true; busy; pages++) {
        const page = await get('keys', { prefix, db, cursor })
        if (ended) return
        keys = keys.concat(page.keys)
        cursor = page.cursor
        busy = cursor > 0 && keys.length - had < enough && pages < maxPages
        silent = [...new Set(silent.concat(page.silent))] // their keys of that page stay missing
        setState({ keys, cursor, busy, silent })
      }
    }
    setState({ ...state, busy: true, error: null })
    follow().catch(error => ended || setState({ keys, cursor, silent, error }))
    return () => (ended = true)
  }, [round])
  return { ...state, more: () => setRound(round + 1) }
}

function KeyList({ withDB }) {
  const { route, now } = usePage(), { keys, cursor, busy, error, silent, more } = useKeyPages(route.prefix, route.db)
  const open = k => link(route, { key: k.key, in: k.db || null })
  const columns = [
    { name: t('key'), left: true, cell: k => (k.cut ? <Key name={k.key} /> : <a href={open(k)}><Key name={k.key} /></a>) },
    withDB && { name: t('dbNumber'), by: k => k.db, cell: k => k.db },
    { name: t('type'), left: true, cell: k => <Tag>{k.type}</Tag> },
    { name: t('size'), cell: length },
    { name: t('figure.memory'), by: k => k.bytes, cell: k => bytes(k.bytes) },
    { name: 'TTL', by: k => k.deadline || Number.MAX_SAFE_INTEGER, cell: k => lifetime(k, now) },
    { name: t('ownedBy'), cell: k => <NodeLink addr={k.owner} /> },
    { name: t('actions'), cell: k => !k.cut && <a href={href('why', { key: k.key, db: k.db || null, at: null })}>{t('whyShort')}</a> },
  ]
  const searched = Math.floor(cursor / 2 ** 32) / 16384
  return (
    <Card id="key-list" title={t('keysFound', count(keys.length))}>
      {keys.length > 0 && <Table label={t('screen.keys')} columns={columns} rows={keys} id={k => `${k.db} ${k.key}`} rowClass={k => (k.key == route.key && k.db == (route.in ?? 0) ? 'open' : null)} all />}
      {(error || (busy && !keys.length)) && <Pending error={error} />}
      {!keys.length && !busy && !error && <Empty>{cursor ? t('noKeysYet') : t('noKeys')}</Empty>}
      <Silent addrs={silent} />
      {cursor > 0 && (
        <div class="row">
          {keys.length < maxListed && <button id="more-keys" disabled={busy} onClick={more}>{t('moreKeys')}</button>}
          <span class="note">{searched < 0.01 ? t('searchedLittle') : t('searched', percent(searched))} {keys.length >= maxListed && t('narrow')}</span>
        </div>
      )}
    </Card>
  )
}

function Prefixes({ data, error }) {
  const { route } = usePage()
  if (!data) return <Card id="prefixes" title={t('byPrefix')}><Pending error={error} /></Card>
  const rest = field => Math.max(data.total[field] - data.prefixes.reduce((sum, p) => sum + p.usage[field], 0), 0)
  const others = rest('keys') > data.total.keys / 200 ? [{ usage: { keys: rest('keys'), bytes: rest('bytes'), lasting: rest('lasting') } }] : []
  const about = data.estimated ? '≈ ' : ''
  return (
    <Card id="prefixes" title={t('byPrefix')}>
      <p class="lead">{t('keysTake', about + count(data.total.keys), about + bytes(data.total.bytes))}</p>
      {data.prefixes.length > 0 && <Table label={t('byPrefix')} rows={data.prefixes.concat(others)} id={p => p.prefix ?? ''} all columns={[
        { name: t('prefix'), left: true, cell: p => (p.prefix ? <a href={link(route, { prefix: p.prefix })}><Key name={p.prefix} /></a> : <span class="dim">{t('otherKeys')}</span>) },
        { name: t('figure.memory'), by: p => p.usage.bytes, cell: p => <Meter ratio={p.usage.bytes / data.total.bytes}>{bytes(p.usage.bytes)}</Meter> },
        { name: t('figure.keys'), by: p => p.usage.keys, cell: p => count(p.usage.keys) },
        { name: t('noTTL'), cell: p => percent(Math.min(p.usage.lasting / Math.max(p.usage.keys, 1), 1)) },
      ]} />}
      {data.estimated && <p class="note">{t('estimated')}</p>}
      <Silent addrs={data.silent} />
    </Card>
  )
}

// Value keeps the lines of a text, and shows every other invisible character as a code.
function Value({ peek: p }) {
  if (!p.readable) return <p class="note">{t('valueHidden')}</p>
  const columns = [{ name: t('element'), left: true, cell: e => <Key name={e.name} /> }, p.info.type == 'hash' || p.info.type == 'zset' ? { name: p.info.type == 'hash' ? t('value') : t('score'), left: true, cell: e => <Key name={e.value} /> } : null]
  return (
    <>
      {p.info.type == 'string' ? <pre class="value" tabindex="0">{p.value.split('\n').map(visible).join('\n')}</pre> : <Table label={t('value')} rows={p.elements} columns={columns} />}
      {p.partial && <p class="note">{t('valuePartial')}</p>}
    </>
  )
}

function Chosen() {
  const { route, now } = usePage(), { data, error } = useData('peek', { key: route.key, db: route.in }, 3), k = data?.info
  const why = <a href={href('why', { key: route.key, db: route.in, at: null })}>{t('screen.why')}</a>
  return (
    <Card id="chosen-key" title={<Key name={route.key} />} actions={<a class="button quiet" href={link(route)} aria-label={t('close')}>✕</a>}>
      {!data || error ? <Pending error={error} /> : k.type == 'none' ? <p>{t('keyAbsent')} {why}</p> : (
        <>
          <Facts of={[
            [t('type'), `${k.type}, ${length(k)}`],
            k.db > 0 && [t('dbNumber'), k.db],
            [t('figure.memory'), bytes(k.bytes)],
            ['TTL', k.deadline ? `${lifetime(k, now)} (${when(k.deadline)})` : t('noTTL')],
            [t('ownedBy'), <><NodeLink addr={k.owner} /> · <a href={href('slots', { slot: k.slot })}>{t('slotN', k.slot)}</a></>],
          ]} />
          <Value peek={data} />
          <div class="row"><Act kind="delete-key" args={[route.key, String(k.db)]} class="danger" /></div>
        </>
      )}
    </Card>
  )
}

export function Browse() {
  const { route } = usePage(), [searches, setSearches] = useState(0)
  const usage = useData(!route.at && 'prefixes', { prefix: route.prefix, db: route.db }, 0)
  useEffect(() => {
    const listAgain = () => setSearches(n => n + 1)
    news.addEventListener('deleted', listAgain)
    return () => news.removeEventListener('deleted', listAgain)
  }, [])
  if (route.at) return <Empty>{t('keysOnlyLive')}</Empty>
  const databases = [...new Set([...(usage.data?.databases ?? []).map(String), route.db])].filter(Boolean), withDB = databases.some(db => db != 0)
  const toDelete = withDB && !route.db ? { preset: { prefix: route.prefix, databases } } : { args: [route.prefix, route.db ?? '0'] }
  const search = form => {
    go('keys', { prefix: form.prefix || null, db: form.db || null })
    setSearches(searches + 1)
    news.dispatchEvent(new Event('changed'))
  }
  return (
    <>
      <div class="title">
        <h1>{route.prefix ? <><a href={link(route, { prefix: null })}>{t('screen.keys')}</a> / <Key name={route.prefix} /></> : t('screen.keys')}</h1>
        {route.prefix && (usage.data || usage.error) && <div class="row"><Act kind="delete-prefix" {...toDelete} class="danger" /></div>}
      </div>
      <Form key={`${route.db} ${route.prefix}`} class="picker" submit={search}>
        <Field label={t('prefix')} name="prefix" size="40" defaultValue={route.prefix} maxlength="500" required={false} placeholder={t('prefixExample')} />
        {withDB && <Field label={t('dbNumber')} name="db" defaultValue={route.db ?? ''} options={[['', t('allDatabases')], ...databases.map(db => [db])]} />}
        <button class="primary">{t('show')}</button>
      </Form>
      <div class="columns browse">
        <KeyList key={`${searches} ${route.db} ${route.prefix}`} withDB={withDB} />
        <div class="stack">
          {route.key != null && <Chosen />}
          <Prefixes {...usage} />
        </div>
      </div>
    </>
  )
}

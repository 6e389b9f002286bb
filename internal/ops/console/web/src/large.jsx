// Large values: those that were refused, and those that cost most.
import { useData } from './api.js'
import { Client } from './nodes.jsx'
import { Command, shellWord } from './command.jsx'
import { Act, Card, Headline, Key, Meter, NodeLink, Pending, Silent, Since, Table, usePage } from './parts.jsx'
import { href } from './route.js'
import { bandwidth, bytes, count, rich, t, when } from './text.js'

const alarmFor = 600000, ranks = 15, mib = 1 << 20, usual = 256 << 10

function Alarm({ recent, limit, large }) {
  if (!recent.length) return <Headline level="ok" title={t('noRefusals')}><p>{t('valueLimit', limit)}</p>{large > 0 && <p>{t('acceptedLarge', count(large))}</p>}</Headline>
  const worst = recent.reduce((a, b) => (b.count > a.count ? b : a))
  const enough = Math.min(2 ** Math.ceil(Math.log2(Math.max(mib, ...recent.map(r => r.size)) / mib)), 512)
  const raise = <Command connect text={`ringcache cluster max-value ${enough}mb --addr ${shellWord(worst.addr)}`} />
  const steps = <><h2>{t('todo')}</h2><ol class="steps"><li>{t('largeStep1')}</li><li>{t('largeStep2')}{raise}</li></ol></>
  return (
    <Headline level="warning" aside={steps} title={t('refusals', count(recent.reduce((sum, r) => sum + r.count, 0)))}>
      <p><Since ms={Math.min(...recent.map(r => r.first_ms))} />{t('valueLimit', limit)}</p>
      <p>{rich('mostFrom', <Key name={worst.client_name || worst.client || worst.addr} />, <Key name={worst.key} />, bytes(worst.size))}</p>
    </Headline>
  )
}

export function Large() {
  const { picture, route: { at } } = usePage(), { data: big, error } = useData('big', { at }, at ? 0 : 2)
  if (!big) return <Pending error={error} />
  const { refused } = big
  const key = [
    { name: t('key'), left: true, cell: k => <a href={href('why', { key: k.key, at: null })}><Key name={k.key} /></a> },
    { name: t('node'), left: true, cell: k => <NodeLink addr={k.addr} /> },
  ]
  const size = { name: t('size'), by: k => k.size, cell: k => bytes(k.size) }
  return (
    <>
      <Alarm recent={refused.filter(r => r.last_ms > picture.at_ms - alarmFor)} limit={bytes(big.max_value)}
        large={big.by_size.filter(k => !k.type && k.size > usual).length} />
      <Silent addrs={big.silent} />
      {refused.length > 0 && (
        <Card id="refused" title={t('refused')}>
          <Table label={t('refused')} rows={refused} columns={[
            { ...key[0], cell: r => <Key name={r.key} /> }, // no link: the node may have cut it
            key[1],
            { name: t('client'), left: true, cell: r => <Client name={r.client_name} addr={r.client} /> },
            { name: t('user'), left: true, cell: r => <Key name={r.user} /> },
            size,
            { name: t('times'), by: r => r.count, cell: r => count(r.count) },
            { name: t('last'), by: r => r.last_ms, cell: r => when(r.last_ms) },
          ]} />
        </Card>
      )}
      <div class="columns even">
        <Card id="traffic" title={t('byTraffic')}>
          <Table label={t('byTraffic')} rows={big.by_traffic.slice(0, ranks)} empty={t('noTraffic')}
            columns={[...key, size, { name: t('reads'), cell: k => count(k.reads) }, { name: t('traffic'), cell: k => bandwidth(k.traffic) }]} />
        </Card>
        <Card id="sizes" title={t('bySize')} actions={!big.scanning && <Act kind="scan" args={[]} />}>
          <Table label={t('bySize')} rows={big.by_size.slice(0, ranks)} empty={at ? t('noScan') : t('noSizes')}
            columns={[...key, { ...size, cell: k => <Meter ratio={k.size / (k.limit || big.max_value)}>{bytes(k.size)}</Meter> },
              { name: t('elementCount'), cell: k => (k.type ? `${count(k.elements)} (${k.type})` : '') }]} />
          {big.by_size.some(k => k.type && k.warning) && <p class="note">{t('nearCollectionLimit')}</p>}
          {big.scanned_ms > 0 && <p class="note">{big.scanning ? t('scanning', count(big.scanned)) : t('scanned', count(big.scanned), when(big.scanned_ms))}</p>}
        </Card>
      </div>
      {big.taken_ms > 0 && <p class="note">{t('recorded', when(big.taken_ms))} {t('largePast')}</p>}
    </>
  )
}

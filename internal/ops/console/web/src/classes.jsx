// Key classes: what each takes of its quota, and what it has lost.
import { useData } from './api.js'
import { Card, Meter, NodeLink, Sign, Silent, Table, usePage } from './parts.jsx'
import { bytes, count, t } from './text.js'

const unused = c => c.use.bytes == 0 && c.use.replica_bytes == 0

// Classes is left out where there are none, or the user may not ask.
export function Classes() {
  const { past } = usePage()
  const { data } = useData(!past && 'classes', {}, 10)
  if (past || !data?.classes.length) {
    return null
  }

  return (
    <Card title={t('classes.title')} id="classes">
      <Table label={t('classes.title')} rows={data.classes} columns={[
        { name: t('classes.name'), left: true, cell: c => <><Sign level={c.at_quota || unused(c) ? 'warning' : 'ok'} /> {c.use.name}</> },
        { name: t('figure.memory'), cell: c => `${bytes(c.use.bytes)} / ${bytes(c.use.quota)}` },
        { name: t('classes.replicas'), cell: c => bytes(c.use.replica_bytes) },
        { name: t('classes.evicted'), cell: c => count(c.use.evicted) },
        { name: t('classes.fullest'), cell: c => <NodeLink addr={c.fullest} /> },
        { name: t('classes.fill'), cell: c => <Meter ratio={c.fill} /> },
      ]} />
      {data.classes.filter(unused).map(c => <p class="note">{t('classes.unused', c.use.name)}</p>)}
      <Silent addrs={data.silent} />
    </Card>
  )
}

// Declared outages of the database: the form that begins one, and the headline that ends it.
import { Act, Headline, Key } from './parts.jsx'
import { rich, t, when } from './text.js'

// outageForm is in the shape that change.jsx takes.
export function outageForm() {
  const fields = [
    { name: 'keys', label: t('keyOrPrefix'), defaultValue: '*' },
    { name: 'lasts', label: t('outage.lasts'), defaultValue: '5m' },
  ]

  return [fields, form => [form.keys.trim(), form.lasts.trim()]]
}

export function Outage({ of: outage }) {
  const title = rich('outage.declared', outage.user, <Key name={outage.keys} />, when(outage.until_ms))

  return (
    <Headline level="warning" title={title}>
      <p>{outage.rules?.length ? rich('outage.rules', <Key name={outage.rules.join(', ')} />) : t('outage.noRule')}</p>
      <p><Act kind="outage-end" args={[outage.keys]} /></p>
    </Headline>
  )
}

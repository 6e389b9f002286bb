// Why did this key miss?
import { news, useData } from './api.js'
import { Facts, Field, Form, Headline, Key, NodeLink, Pending, Silent, usePage } from './parts.jsx'
import { go, href } from './route.js'
import { bytes, t, term, when } from './text.js'

function Answer({ name, why: w }) {
  const level = w.cause == 'present' ? 'ok' : ['evicted', 'refused', 'lost', 'dropped', 'withheld'].includes(w.cause) ? 'warning' : 'info'
  const cause = term('cause', w.cause, w.text), guessed = w.sure == 'possible' && w.cause != 'unknown'
  const facts = <Facts of={[
    [t('sure'), term('sure', w.sure)],
    w.at > 0 && [t('time'), <a href={href('past', { at: w.at })}>{when(w.at)}</a>],
    w.node && [t('where'), <NodeLink addr={w.node} />],
    w.cause == 'present' && [t('size'), bytes(w.size) + (w.type ? ` (${w.type})` : '')],
    w.deadline > 0 && [t('expires'), when(w.deadline)],
    [t('owner'), <><NodeLink addr={w.owner} /> · <a href={href('slots', { slot: w.slot })}>{t('slotN', w.slot)}</a></>],
    w.since > 0 && [t('records'), when(w.since)],
  ]} />
  return (
    <Headline level={level} title={guessed ? t('ifExisted', cause) : cause} aside={facts}>
      <p><Key name={name} /></p>
      {w.elsewhere?.map(o => <p key={o.db}><b><a href={href('why', { key: name, db: o.db || null })}>{t('dbNumber')} {o.db}: {term('cause', o.cause, o.text)}</a></b></p>)}
      {w.reason && <p><b>{term('reason', w.reason, t('usualCause', term('cause', w.reason)))}</b></p>}
      <p>{term('advice', w.cause, w.advice)}</p>
      <Silent addrs={w.silent} />
    </Headline>
  )
}

export function Why() {
  const { key, db } = usePage().route, { data, error } = useData(key && 'why', { key, db }, 0)
  return (
    <>
      <div class="title"><h1>{t('screen.why')}</h1></div>
      <Form key={`${db} ${key}`} class="picker" submit={form => (form.key == key && form.db == (db ?? 0) ? news.dispatchEvent(new Event('changed')) : go('why', { key: form.key, db: +form.db || null, at: null }))}>
        <Field label={t('key')} name="key" size="48" defaultValue={key} maxlength="2000" />
        <Field label={t('dbNumber')} name="db" type="number" min="0" max="1023" defaultValue={db ?? 0} />
        <button class="primary">{t('explain')}</button>
        <span class="dim">{t('whyHint')}</span>
      </Form>
      {key && (data ? <Answer name={key} why={data} /> : <Pending error={error} />)}
    </>
  )
}

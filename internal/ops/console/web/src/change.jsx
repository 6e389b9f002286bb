// The dialog of every change: plan, confirm, watch.
import { useEffect, useState } from 'preact/hooks'
import { news, post } from './api.js'
import { Deletion, PrefixCount, prefixForm } from './delete.jsx'
import { HotState, Remedy } from './hot.jsx'
import { gone } from './members.jsx'
import { Command } from './command.jsx'
import { outageForm } from './outage.jsx'
import { closeDialog, Dialog, Facts, Failure, Field, Form, Key, Pending, Sign, Silent, Table, usePage } from './parts.jsx'
import { protectForm, ProtectTrial } from './protect.jsx'
import { noBytesLimit, noKeysLimit, paceText, Running } from './slots.jsx'
import { bytes, count, duration, message, percent, say, t, term, when } from './text.js'

const MiB = 1 << 20
const number = (name, label, defaultValue, rest) => ({ name, label, defaultValue, type: 'number', min: 0, ...rest })
const optional = (name, label, value, rest) => number(name, label, value || '', { required: false, ...rest })

// forms are the fields of the changes that need input, and how they become arguments.
const forms = {
  weight: node => [[number('weight', t('newWeight', node.addr), node.weight, { max: 100, step: 'any' })], f => [node.addr, f.weight]],
  pin: ({ slots }, members) => [[
    { name: 'slots', label: t('slotRange'), defaultValue: slots, pattern: '\\d+(-\\d+)?' },
    { name: 'node', label: t('node'), options: members.filter(m => !gone(m)).map(m => [m.addr]) },
  ], f => [f.slots, f.node]],
  rate: view => [[
    optional('keys', t('keysRate'), view.keys_limit < noKeysLimit && view.keys_limit, { min: 1, max: noKeysLimit, placeholder: 'auto' }),
    optional('mib', 'MiB/s', view.bytes_limit < noBytesLimit && view.bytes_limit / MiB, { min: 1 / 16, max: MiB, step: 'any', placeholder: 'auto' }),
  ], f => [f.keys ? String(+f.keys) : 'auto', f.mib ? String(Math.round(f.mib * MiB)) : 'auto']],
  'protect-set': protectForm,
  outage: outageForm,
  'delete-prefix': prefixForm,
  'rule-set': rule => [[
    { name: 'keys', label: t('keyOrPrefix'), defaultValue: rule.keys },
    optional('position', t('position'), rule.position, { min: 1 }),
    { name: 'mode', label: t('decides'), defaultValue: rule.mode, options: ['never', 'ask', 'auto', 'pin'].map(m => [m, term('mode', m)]) },
    { name: 'level', label: t('atMost'), defaultValue: rule.level, options: ['0', '1', '1t', '2'].map(l => [l, term('tier', l)]) },
    optional('reads', t('reads'), rule.reads),
    optional('writes', t('writes'), rule.writes),
    optional('mib', 'MiB/s', rule.bytes / MiB, { step: 'any' }),
    optional('share', t('share') + ' (%)', +(rule.share * 100).toFixed(4), { max: 100, step: 'any' }),
  ], f => {
    const limits = { reads: f.reads, writes: f.writes, bytes: f.mib && Math.round(f.mib * MiB), share: f.share && f.share + '%', level: f.level }
    if (f.level != '0') limits.age = rule.text?.match(/ age=([\w.]+)$/)?.[1] // it has no field, and an edit must not drop it
    return [[f.keys, f.mode, ...Object.entries(limits).filter(([, v]) => v && f.mode != 'never').map(pair => pair.join('='))].join(' '), f.position]
  }],
}

export function PlanFacts({ plan: p }) {
  const o = p.origin
  return <Facts of={[
    [t('moves'), <b>{p.slots ? t('movesThis', count(p.slots), count(p.keys), bytes(p.bytes), percent(p.share)) : t('nothingMoves')}</b>],
    p.slots > 0 && [t('takes'), t('takesAbout', duration(Math.max(p.duration_ms, 1000)))],
    [t('database'), t('databaseFeels', count(o.misses_per_second_now), count(o.misses_per_second_expected), count(o.misses_per_second_worst))],
    o.by_curve && [t('sizing.after'), t('sizing.afterPlan', percent(o.hit_ratio_now), percent(o.hit_ratio_after), count(o.misses_per_second_after))],
    p.keys_lost > 0 && [t('dropped'), <b class="odd">▲ {count(p.keys_lost)}</b>],
  ]} />
}

// withUnits writes the sizes in a text of the node as the pages do: 32mb becomes 32 MiB.
const withUnits = text => text.replace(/ ([\d.]+)([kmgt])b\b/g, (_, n, unit) => ` ${n} ${unit.toUpperCase()}iB`)

const Moves = ({ plan }) => (
  <>
    <PlanFacts plan={plan} />
    {plan.warnings.map(text => <p class="failure">{withUnits(message(text))}</p>)}
    {plan.slots > Math.max(...plan.nodes.map(n => Math.abs(n.slots_after - n.slots_before))) && <p class="note">{t('movesMore')}</p>}
    {plan.nodes.length > 0 && <Table label={t('moves')} rows={plan.nodes.toSorted((a, b) => Math.abs(b.slots_after - b.slots_before) - Math.abs(a.slots_after - a.slots_before))} columns={[
      { name: t('node'), left: true, cell: n => n.addr },
      { name: t('slots'), cell: n => `${count(n.slots_before)} → ${count(n.slots_after)}` },
      { name: t('figure.memory'), cell: n => `${bytes(n.bytes_before)} → ${bytes(n.bytes_after)}` },
    ]} />}
  </>
)

const Trial = ({ trial }) => (
  <>
    <h3>{t('trial', when(trial.since_ms))}</h3>
    <Table label={t('screen.hot')} rows={trial.keys} empty={t('trialEmpty')} columns={[
      { name: t('key'), left: true, cell: k => <Key name={k.key} /> },
      { name: t('wanted'), cell: k => count(k.wanted_reads) },
      { name: t('remedy'), left: true, cell: k => <HotState of={k} /> },
    ]} />
    <Silent addrs={trial.silent} />
  </>
)

const Undo = ({ of: p }) => (p.undo.length > 0 || p.kind == 'drain') && (
  <><h3>{t('undo')}</h3>{p.kind == 'drain' ? <p>{t('undoDrain')}</p> : p.undo.map(text => <Command text={text} quiet />)}</>
)

function Proposal({ of: p }) {
  const { changes } = usePage().picture, left = Math.max(0, ...changes.map(c => c.keys_left))
  return (
    <>
      <p>{term('effect', p.kind)}</p>
      {p.plan && <Moves plan={p.plan} />}
      {p.kind == 'rate' && <p><b>{paceText(+p.args[0], +p.args[1])}</b> {left > 0 && p.args[0] != 'auto' && t('restTakes', duration((left / p.args[0]) * 1000))}</p>}
      {['pause', 'resume', 'rate'].includes(p.kind) && <Running />}
      {p.key && (['hot-approve', 'hot-pin'].includes(p.kind) ? <Remedy of={p.key} /> : <Facts of={[[t('atOwner'), t('fromTo', count(p.key.owner_reads), count(p.key.wanted_reads))]]} />)}
      {p.count && <PrefixCount of={p.count} />}
      {p.trial && <Trial trial={p.trial} />}
      {p.protection && <ProtectTrial of={p.protection} />}
      {/^(hot|rule|protect)/.test(p.kind) && <p class="note">{t('atOnce')}</p>}
      <h3>{t('asCommand')}</h3>
      <Command text={p.command} />
      <Undo of={p} />
    </>
  )
}

function Watch({ of: p }) {
  const { picture } = usePage(), [began] = useState(picture.at_ms)
  const report = p.plan && picture.reports.find(r => r.began_ms >= began)
  const waiting = picture.at_ms < began + 2000 + 2 * picture.every_ms || picture.members.some(m => m.addr == p.name && !gone(m))
  const done = !p.plan || !(waiting || picture.changes.length)
  return (
    <div class="stack" data-stage={done ? 'done' : 'watch'}>
      <p class="lead" role="status"><Sign level={done ? 'ok' : 'info'} /> {done ? t('finished') : t('underWay')}</p>
      {done ? report?.ended_ms > 0 && <p>{say(report.text)}</p> : picture.changes.length > 0 && <Running />}
      <Undo of={p} />
      <div class="row end"><button class="primary" onClick={closeDialog}>{t('close')}</button></div>
    </div>
  )
}

export function Change({ order: { kind, args, preset }, close }) {
  const { picture } = usePage()
  const [{ proposal, error, busy, confirmed }, setState] = useState({})
  const [typed, setTyped] = useState('')
  const plan = (args, error) => post('plan', { kind, args }).then(proposal => setState({ proposal, error }), error => setState({ error }))
  async function confirm() {
    setState({ proposal, busy: true })
    try {
      const confirmed = await post('confirm', { token: proposal.token, name: typed })
      setState({ proposal, confirmed })
      news.dispatchEvent(new Event('changed'))
    } catch (error) {
      if (error.code == 'stale') plan(proposal.args, error)
      else setState({ proposal, error })
    }
  }
  const deletes = kind.startsWith('delete-')
  const stage = confirmed ? 2 : proposal ? 1 : 0
  useEffect(() => void (args && plan(args)), [])
  // The first button is never the one that confirms, so a key that is held down changes nothing.
  useEffect(() => (document.querySelector('dialog input') ?? document.querySelector('dialog .end button'))?.focus({ preventScroll: true }), [stage])
  const [fields, toArgs] = args ? [] : forms[kind](preset, picture.members)
  const buttons = next => <div class="row end"><button type="button" onClick={closeDialog}>{t('cancel')}</button>{next}</div>
  return (
    <Dialog close={close} title={<>{term('do', kind)} {proposal && kind != 'rate' && <Key name={proposal.args.slice(0, kind == 'rule-set' || deletes ? 1 : 2).join(' → ')} />}</>}>
      <ol class="stages">{[t('plan'), t('confirm'), t('watch')].map((name, i) => <li aria-current={i == stage ? 'step' : null}>{name}</li>)}</ol>
      {confirmed && deletes ? <Deletion begun={confirmed} /> : confirmed ? <Watch of={proposal} /> : proposal ? (
        <Form key="confirm" class="stack" data-stage="confirm" submit={confirm}>
          <Proposal of={proposal} />
          <div class="stack foot">
            {proposal.name && <Field label={t('typeName', proposal.name)} name="name" onInput={e => setTyped(e.target.value.trim())} />}
            <Failure error={error} />
            {buttons(<button class={proposal.name || deletes ? 'primary danger' : 'primary'} disabled={busy || typed != proposal.name}>{t('confirm')}</button>)}
          </div>
        </Form>
      ) : args ? <Pending error={error} /> : (
        <Form key="plan" class="stack" data-stage="plan" submit={form => plan(toArgs(form))}>
          <div class="fields">{fields.map(field => <Field {...field} />)}</div>
          <Failure error={error} />
          {buttons(<button class="primary">{t('showPlan')}</button>)}
        </Form>
      )}
    </Dialog>
  )
}

// The parts that all screens are made of.
import { createContext } from 'preact'
import { useContext, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { href } from './route.js'
import { duration, keyText, message, percent, say, t, term, visible, when } from './text.js'

// Page holds session, picture, route, past, and ask, which opens the dialog of a change.
export const Page = createContext()
export const usePage = () => useContext(Page)

export const signs = { ok: '✓', info: 'i', warning: '!', critical: '✕' }
export const Sign = ({ level }) => <span class={'sign ' + level} role="img" aria-label={term('level', level)}>{signs[level]}</span>
export const Tag = ({ level = '', children }) => <span class={'tag ' + level}>{children}</span>
export const Empty = ({ children }) => <p class="empty">{children}</p>
export const Key = ({ name }) => <bdi class="key">{keyText(name)}</bdi>
export const NodeLink = ({ addr }) => (addr ? <a href={href('nodes', { node: addr })}>{addr}</a> : '–')
export const Failure = ({ error }) => error && <p class="failure" role="alert">{term('error', error.code, message(error.error ?? String(error)))}</p>
export const Pending = ({ error }) => (error ? <Failure error={error} /> : <p class="empty" aria-busy="true">{t('loading')}</p>)
export const Silent = ({ addrs }) => addrs?.length > 0 && <p class="failure">{t('silent', addrs.join(', '))}</p>

export const Card = ({ title, actions, children, ...rest }) => (
  <section {...rest} class={'card ' + (rest.class ?? '')}>
    <div class="head"><h2>{title}</h2><div class="row">{actions}</div></div>
    {children}
  </section>
)

export const Meter = ({ ratio, children = percent(ratio) }) => (
  <span class="meter"><span><i style={{ width: Math.min(ratio || 0, 1) * 100 + '%' }} /></span><span>{children}</span></span>
)

// Facts takes [name, value] pairs, and skips those that are false.
export const Facts = ({ of, kind = 'facts' }) => (
  <dl class={kind}>{of.map(pair => pair && <div><dt>{pair[0]}</dt><dd>{pair[1]}</dd></div>)}</dl>
)

export const Choice = ({ of, value, set }) => (
  <div class="choice">{of.map(([v, name]) => <button value={v} aria-pressed={v == value} onClick={() => set(v)}>{name}</button>)}</div>
)

export const Filter = ({ set }) => (
  <input type="search" aria-label={t('filter')} placeholder={t('filter')} onInput={e => set(e.target.value.toLowerCase())} />
)

export const Field = ({ label, options, ...input }) => (
  <label>
    {label}
    {options ? (
      <select name={input.name}>{options.map(([v, name = v]) => <option value={v} defaultSelected={v == input.defaultValue}>{name}</option>)}</select>
    ) : (
      <input required autocomplete="off" autocapitalize="off" spellcheck={false} {...input} />
    )}
  </label>
)

export function Form({ submit, ...rest }) {
  const send = e => {
    e.preventDefault()
    submit(Object.fromEntries(new FormData(e.target)))
  }
  return <form {...rest} onSubmit={send} />
}

export function Copy({ text, children = t('copy') }) {
  const [copied, setCopied] = useState()
  async function copy() {
    await navigator.clipboard.writeText(text())
    setCopied(true)
    setTimeout(setCopied, 1500)
  }
  return navigator.clipboard && <button type="button" onClick={copy}>{copied ? t('copied') : children}</button>
}

// Act is the button of a change. It exists only for those who may make it.
export function Act({ kind, args, preset, children = term('do', kind), ...rest }) {
  const { session, past, ask } = usePage()
  return session.may[kind] && !past && <button {...rest} data-kind={kind} onClick={() => ask({ kind, args, preset })}>{children}</button>
}

// Table takes columns of the form {name, cell, left, by}. One that has "by" can be sorted.
export function Table({ label, columns, rows, id, rowClass, empty, all, children }) {
  const [[at, sign], setOrder] = useState([]), [limit, setLimit] = useState(all ? Infinity : 25) // rows are redrawn with every picture

  // A row that changes places is taken out of the page and put in again, which drops its focus.
  const focused = document.activeElement
  useLayoutEffect(() => {
    if (document.activeElement == document.body) focused.focus({ preventScroll: true })
  })

  columns = columns.filter(Boolean)
  const by = columns[at]?.by
  if (by) rows = rows.toSorted((a, b) => sign * (by(a) - by(b)))
  if (!rows.length && !children) return <Empty>{empty}</Empty>
  const heading = (c, i) => (
    <th class={c.left && 'left'} aria-sort={i == at ? (sign < 0 ? 'descending' : 'ascending') : null}>
      {c.by ? <button onClick={() => setOrder([i, i == at ? -sign : -1])}>{c.name}</button> : c.name}
    </th>
  )
  return (
    <div class="scroll" tabindex="0" role="group" aria-label={label}>
      <table>
        <thead class={rows.length > 1 && columns.some(c => c.by) ? 'sortable' : null}><tr data-label={t('sortBy')}>{columns.map(heading)}</tr></thead>
        <tbody>
          {rows.slice(0, limit).map(row => (
            <tr key={id?.(row)} class={rowClass?.(row)} tabindex="-1" data-row>{columns.map(c => <td class={c.left && 'left'} data-label={typeof c.name == 'string' ? c.name : null}>{c.cell(row)}</td>)}</tr>
          ))}
          {children}
        </tbody>
      </table>
      {rows.length > limit && <button class="quiet" onClick={() => setLimit(Infinity)}>{t('showAll', rows.length)}</button>}
    </div>
  )
}

// Log lists [time, text] pairs. Each time leads to that moment, and a little after.
export function Log({ of, empty = t('noEvents') }) {
  if (!of.length) return <Empty>{empty}</Empty>
  return <ol class="log">{of.map(([ms, text]) => <li tabindex="-1" data-row><a href={href('past', { at: ms + 5000 })}>{when(ms)}</a><span>{text}</span></li>)}</ol>
}

export const Events = ({ of }) => <Log of={of.map(e => [e.at_ms, say(e.says)]).reverse()} />

export const Since = ({ ms }) => ms > 0 && <b>{t('since', when(ms), duration(usePage().picture.at_ms - ms))} </b>

// Headline opens a screen: the verdict, and beside it what to do.
export const Headline = ({ level, title, aside, children }) => (
  <section class={'headline ' + level}>
    <div><h1><Sign level={level} /><span>{title}</span></h1>{children}</div>
    {aside && <div>{aside}</div>}
  </section>
)

export function Dialog({ title, close, children }) {
  const element = useRef()
  useLayoutEffect(() => element.current.showModal(), [])
  return (
    <dialog ref={element} onClose={close} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{title}</h2>
      {children}
      <button class="quiet close" aria-label={t('close')} onClick={closeDialog}>✕</button>
    </dialog>
  )
}

export const closeDialog = () => document.querySelector('dialog')?.close()

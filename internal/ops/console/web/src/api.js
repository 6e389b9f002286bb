// Requests and polling. A saved incident answers from its file instead.
import { useEffect, useState } from 'preact/hooks'

export const saved = JSON.parse(document.getElementById('incident')?.textContent ?? 'null')
export const savedName = (name, params = {}) => `${name} ${params.node ?? params.by ?? ''}`

// news carries 'changed' after a change, 'deleted' when a deletion has ended, and 'login' when the session has ended.
export const news = new EventTarget()

export function query(params = {}) {
  const text = String(new URLSearchParams(Object.entries(params).filter(([, value]) => value != null)))
  return text && '?' + text
}

// request rejects with {code, error, retry}.
async function request(path, options) {
  const response = await fetch('api/' + path, { ...options, signal: AbortSignal.timeout(options ? 15000 : 6000) })
    .catch(() => Promise.reject({ code: options ? 'unsure' : 'offline' }))
  const body = await response.json().catch(() => null)
  if (response.ok && body) return body
  const retry = 1000 * response.headers.get('Retry-After') || 0
  if (body?.code == 'login' && path != 'session') news.dispatchEvent(new Event('login'))
  throw { code: retry ? 'busy' : 'offline', ...body, retry }
}

export const post = (name, body = {}) =>
  request(name, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) })

export async function get(name, params) {
  return saved ? (saved[savedName(name, params)] ?? Promise.reject({ code: 'unsaved' })) : request(name + query(params))
}

let period = 1000

// usePoll calls load every so many periods, or once for 0, and never while the page is hidden.
// While it loads for a new key, it keeps the data of the same subject.
function usePoll(key, subject, periods, load) {
  const [state, setState] = useState({})
  useEffect(() => {
    if (!key) return
    let timer, data, busy, ended
    async function poll() {
      clearTimeout(timer)
      if (busy || ended || document.hidden) return
      let error
      busy = true
      await load(data, () => ended).then(answer => (data = answer), refusal => (error = refusal))
      busy = false
      if (ended) return
      setState(before => ({ subject, error, data: data ?? (error?.retry != 0 && before.subject == subject ? before.data : undefined) }))
      if (saved) return
      if (error?.retry || error?.code == 'offline') timer = setTimeout(poll, error.retry || 2 * period)
      else if (periods) timer = setTimeout(poll, periods * period)
    }
    poll()
    document.addEventListener('visibilitychange', poll)
    news.addEventListener('changed', poll)
    return () => {
      ended = true
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', poll)
      news.removeEventListener('changed', poll)
    }
  }, [key, periods])
  return key && state.subject == subject ? state : {}
}

// Everything but the picture waits in one queue, so a page needs two connections at most.
let queue = Promise.resolve()

// useData returns {data, error} of a query. Without a name it asks nothing.
export function useData(name, params = {}, periods = 1) {
  return usePoll(name && name + query(params), name + query({ ...params, since: null, until: null }), periods, (_, ended) => {
    const answer = queue.then(() => ended() || get(name, params))
    queue = answer.catch(() => {})
    return answer
  })
}

// useEach returns the answers to one query with each of the parameters, without those that fail.
export function useEach(name, each, periods) {
  return usePoll(each.length && name + each.map(query), name, periods, async (_, ended) => {
    const answers = []
    for (const params of each) {
      queue = queue.then(async () => ended() || answers.push(await get(name, params))).catch(() => {})
      await queue
    }
    return answers
  })
}

// merge completes the news of a picture from the one before; null if that lacks something.
function merge(before, picture) {
  if (!picture.news_ms) return { ...picture, whole_ms: picture.at_ms }
  for (const [i, curve] of picture.curves.entries()) {
    const old = before.curves.find(c => c.series == curve.series && c.node == curve.node && c.step_ms == curve.step_ms)
    const shift = (curve.from_ms - old?.from_ms) / curve.step_ms
    if (!Number.isInteger(shift) || shift < 0 || shift + picture.skipped[i] > old.values.length) return null
    curve.values = old.values.slice(shift, shift + picture.skipped[i]).concat(curve.values)
  }
  return { ...picture, whole_ms: before.whole_ms, events: before.events.filter(e => e.at_ms < picture.news_ms).concat(picture.events) }
}

export function usePicture(at, session) {
  return usePoll(session && `${session.user} ${at}`, 'picture', at ? 0 : 1, async before => {
    const since = before && before.at_ms - before.whole_ms < 60000 ? before.at_ms : null
    const picture = merge(before, await get('picture', { at, since })) ?? merge(null, await get('picture', { at }))
    const names = Object.keys(picture.total)
    for (const m of picture.members) {
      const [copied_keys, measured_keys, copied_reads, measured_reads] = m.copies ?? []
      const [refill_keys, refill_left_keys, refill_rate] = m.refill ?? []
      m.figures = Object.fromEntries(m.values.split(' ').map((value, i) => [names[i], +value]))
      m.figures.copies = { copied_keys, measured_keys, copied_reads, measured_reads, refill_keys, refill_left_keys, refill_rate }
      m.version = picture.versions?.[m.version_index ?? 0]
    }
    if (!at) period = picture.every_ms
    return picture
  })
}

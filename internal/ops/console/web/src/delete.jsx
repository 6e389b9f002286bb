// The parts of the dialog that deletes a key or a prefix.
import { useEffect, useState } from 'preact/hooks'
import { news, post } from './api.js'
import { closeDialog, Failure, Meter, Sign } from './parts.jsx'
import { bytes, count, t } from './text.js'

const slots = 16384
const pollEvery = 500 // ms

// prefixForm asks for the database, since a list of keys may show several and a deletion is about one.
export const prefixForm = ({ prefix, databases }) => [
  [{ name: 'in', label: t('dbNumber'), options: databases.map(db => [db]) }],
  form => [prefix, form.in],
]

export const PrefixCount = ({ of: c }) => (
  <p class="lead"><b>{c.done ? t('wouldDelete', count(c.keys), bytes(c.bytes)) : t('wouldDeleteMore', count(c.keys))}</b></p>
)

// useProgress asks about a deletion until it has ended. A node that is busy or silent is asked again.
function useProgress(begun) {
  const [state, setState] = useState(begun)

  useEffect(() => {
    if (state.done || state.error) {
      news.dispatchEvent(new Event('changed'))
      news.dispatchEvent(new Event('deleted'))
      return
    }

    const refused = trouble => {
      const passes = trouble.retry || ['unsure', 'offline'].includes(trouble.code)
      setState(passes ? { ...state, trouble } : { ...state, error: trouble.error })
    }
    const timer = setTimeout(() => post('deletion', { id: begun.id }).then(setState, refused), pollEvery)
    return () => clearTimeout(timer)
  }, [state])

  return state
}

export function Deletion({ begun }) {
  const d = useProgress(begun)
  const [level, verdict] = d.done ? ['ok', t('finished')] : d.error ? ['critical', t('incomplete')] : ['info', t('underWay')]

  return (
    <div class="stack" data-stage={d.done ? 'done' : 'watch'}>
      <p class="lead" role="status"><Sign level={level} /> {verdict}</p>
      <p>{t('deletedKeys', count(d.keys))} {!d.done && <Meter ratio={d.slots / slots} />}</p>
      {d.silent > 0 && <p class="note">{t('deletionWaits', d.silent)}</p>}
      <Failure error={d.error ? d : d.trouble} />
      <div class="row end"><button class="primary" onClick={closeDialog}>{t('close')}</button></div>
    </div>
  )
}

// Logging in, by password or by the link that `ringcache console` prints.
import { useEffect, useState } from 'preact/hooks'
import { get, news, post } from './api.js'
import { Command } from './command.jsx'
import { Failure, Field, Form } from './parts.jsx'
import { t } from './text.js'

// useSession returns {session, error}. The session is undefined at first, and null if a login is needed.
export function useSession() {
  const [state, setState] = useState({})
  const refresh = error => get('session').then(session => setState({ session, error }), refusal => {
    if (refusal.code == 'login') return setState({ session: null, error, access: refusal.access })
    setState(before => ({ ...before, error: refusal }))
    setTimeout(refresh, 3000)
  })
  function redeem() {
    const [, ticket] = location.hash.match(/^#ticket=(.+)/) ?? []
    if (!ticket) return false
    history.replaceState(null, '', '#/now')
    return post('login', { ticket }).then(session => setState({ session }), refresh)
  }
  useEffect(() => {
    if (!redeem()) refresh()
    addEventListener('hashchange', redeem)
    news.addEventListener('login', () => refresh())
  }, [])
  // Somebody who can look anyway needs to hear of a stale link only briefly.
  useEffect(() => {
    const timer = state.session && state.error && setTimeout(setState, 15000, { session: state.session })
    return () => clearTimeout(timer)
  }, [state])
  return [state, session => setState({ session }), () => post('logout').then(() => refresh(), refresh)]
}

export function Login({ access, dev, error: earlier, done }) {
  const [error, setError] = useState(), [named, setNamed] = useState()
  if (dev && !named) return <div id="login" class="stack"><p>{t('loginDev')}</p><button onClick={() => setNamed(true)}>{t('loginOther')}</button></div>
  return (
    <Form id="login" class="stack" submit={form => post('login', form).then(done, setError)}>
      <Field label={t('user')} name="user" placeholder="default" autocomplete="username" required={false} autofocus />
      <Field label={t('password')} name="password" type="password" autocomplete="current-password" />
      <Failure error={error ?? earlier} />
      <button class="primary">{t('login')}</button>
      <p class="note">{t('loginHint')}</p>
      <Command connect access={access} text={'ringcache console' + (access ? ' --addr ' + access.addr : '')} />
    </Form>
  )
}

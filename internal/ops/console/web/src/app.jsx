// The frame around the screens.
import { render } from 'preact'
import { useEffect, useErrorBoundary, useRef, useState } from 'preact/hooks'
import { saved, useData, usePicture } from './api.js'
import { Browse } from './browse.jsx'
import { Change } from './change.jsx'
import { Hot, hotFindings } from './hot.jsx'
import { Find, Help, useKeys } from './keys.jsx'
import { Large } from './large.jsx'
import { Nodes } from './nodes.jsx'
import { Now, screenOf } from './now.jsx'
import { closeDialog, Dialog, Failure, Page, Pending, Sign, signs, usePage } from './parts.jsx'
import { Past } from './past.jsx'
import { Protect } from './protect.jsx'
import { href, useRoute } from './route.js'
import { Login, useSession } from './session.jsx'
import { Slots } from './slots.jsx'
import { clock, fullTime, lang, message, preference, say, switchLanguage, t, term, when, zone } from './text.js'
import { Why } from './why.jsx'

const screens = new Map(Object.entries({ now: Now, nodes: Nodes, slots: Slots, hot: Hot, large: Large, past: Past, keys: Browse, database: Protect, why: Why }))
const tabs = [...screens.keys()].slice(0, saved ? 6 : 8)
const root = document.documentElement

const Brand = ({ name }) => (
  <b class="brand"><svg viewBox="0 0 24 24" aria-hidden="true"><circle cx="12" cy="12" r="9" pathLength="30" /></svg>{name}</b>
)

function useTheme() {
  const dark = matchMedia('(prefers-color-scheme: dark)'), wanted = () => preference('theme') ?? (dark.matches ? 'dark' : 'light')
  const [theme, setTheme] = useState(wanted)
  useEffect(() => dark.addEventListener('change', () => setTheme(wanted())), [])
  root.style.colorScheme = theme
  return [theme, () => setTheme(preference('theme', theme == 'dark' ? 'light' : 'dark'))]
}

// useStale tells whether the next picture is overdue.
function useStale(picture, past) {
  const [overdue, setOverdue] = useState()
  useEffect(() => {
    const timer = picture && setTimeout(setOverdue, Math.max(5000, 2.5 * picture.every_ms), picture.at_ms)
    return () => clearTimeout(timer)
  }, [picture?.at_ms])
  return !!picture && !past && overdue == picture.at_ms
}

// useNow is the node's time, also while the picture is one of the past.
function useNow(picture) {
  const skew = useRef(0)
  useEffect(() => void (picture && !picture.past && (skew.current = picture.at_ms - Date.now())), [picture])
  return Date.now() + skew.current
}

function Tabs() {
  const { picture, also, route } = usePage()
  const findings = picture ? [picture.sentence, ...also].filter(f => f.level == 'warning' || f.level == 'critical') : []
  useEffect(() => void document.querySelector('nav [aria-current]')?.scrollIntoView({ block: 'nearest' }), [route.screen])
  const tab = name => {
    const finding = findings.find(f => (name == 'now' ? f == picture.sentence : name != 'past' && screenOf(f) == name))
    return <a href={href(name)} aria-current={name == route.screen ? 'page' : null}>{term('screen', name)}{finding && <Sign level={finding.level} />}</a>
  }
  return <nav aria-label={t('screens')}>{tabs.map(tab)}{!saved && <a href={href('why', { at: null })} aria-current={route.screen == 'why' ? 'page' : null}>{t('whyTab')}</a>}</nav>
}

// Banner says that the figures are not live, and leads to where they are.
function Banner({ stale, error }) {
  const { picture, route, session } = usePage()
  const admins = useData(!saved && picture && 'admins', {}, 10).data ?? []
  const others = admins.filter(a => a.addr != session.addr && /^https?:/.test(a.console)).slice(0, 8)
  if (saved) return picture && <p class="banner info">{t('savedAt', fullTime(picture.at_ms), zone())}</p>
  if (stale && error) return (
    <p class="banner critical" id="offline" role="alert">
      <b>{t('offline', session.addr, when(picture.at_ms))}</b> {error.code != 'offline' && term('error', error.code, message(error.error ?? ''))} {others.length > 0 && t('others')}
      {others.map(a => <a href={a.console + location.hash}>{a.addr}</a>)}
    </p>
  )
  return route.at && <p class="banner info"><b>{t('showing', fullTime(picture?.past && !error ? picture.at_ms : route.at))}</b><a id="live" href={href(route.screen, { at: null })}>{t('backToLive')}</a></p>
}

function Screen({ name }) {
  const [error] = useErrorBoundary(e => reportError(e)), Shown = screens.get(name) ?? Now
  return error ? <Failure error={error} /> : <Shown />
}

function App() {
  const route = useRoute(), [{ session, error: loginError, access }, setSession, logout] = useSession()
  const [theme, switchTheme] = useTheme(), [, redraw] = useState(), [dialog, open] = useState()
  if (saved) route.at = null
  const past = !!(saved || route.at), { data: picture, error } = usePicture(route.at, session)
  const stale = useStale(picture, past) || (!!picture && error?.code == 'offline'), now = useNow(picture), close = () => open()
  const hints = useData(picture && (saved ? 'hot' : 'hints'), { at: route.at }, route.at ? 0 : 5).data
  const also = [...hotFindings(hints), ...(picture?.also ?? [])]
  useKeys(tabs, open)
  useEffect(() => void scrollTo(0, 0), [route.screen, route.node, route.key, route.slot])
  const title = [picture && !stale && `${signs[picture.sentence.level]} ${say(picture.sentence.title)}`, session?.cluster, 'ring-cache'].filter(Boolean).join(' · ')
  useEffect(() => {
    document.title = title
    root.lang = lang == 'zh' ? 'zh-CN' : 'en'
  }, [title, lang])
  const account = session?.logged_in
    ? <><span class="dim" id="user">{session.user} · {Object.entries(session.may).some(([kind, may]) => may && kind != 'scan') ? t('operator') : t('viewer')}</span><button id="logout" class="quiet" onClick={logout}>{t('logout')}</button></>
    : session && !saved && <button id="enter" onClick={() => open('login')}>{t('loginToChange')}</button>
  return (
    <Page.Provider value={{ session, picture, also, route, past, now, theme, ask: open }}>
      <header>
        <Brand name={session?.cluster ?? 'ring-cache'} />
        {session && <Tabs />}
        <div class="tools">
          {picture && !past && !stale && <span class="live">{t('live', clock(picture.at_ms))}</span>}
          {picture && <button class="quiet find" onClick={() => open('find')}>{t('find')} <kbd>/</kbd></button>}
          <button id="lang" class="quiet" lang={lang == 'en' ? 'zh-CN' : 'en'} onClick={() => redraw([switchLanguage()])}>{t('otherLanguage')}</button>
          <button id="theme" class="quiet" aria-label={t('theme')} title={t('theme')} onClick={switchTheme}><i /></button>
          {account}
        </div>
      </header>
      <main class={stale ? 'stale' : null} data-screen={route.screen}>
        {session === null ? <section class="card login"><h1>{t('login')}</h1><Login access={access} error={loginError} done={setSession} /></section> : (
          <>
            {session && <Banner stale={stale} error={error} />}
            {session && loginError?.code == 'ticket' ? !session.logged_in && <p class="banner info">{t('onlyLooking')}</p> : !session?.logged_in && <Failure error={loginError} />}
            {picture ? <Screen key={route.screen} name={route.screen} /> : <Pending error={error} />}
          </>
        )}
      </main>
      {picture && (
        <footer>
          {session.addr && t('servedBy', session.addr)} {t('timesIn', zone())} <button class="quiet" onClick={() => open('help')}>{t('keyboard')} <kbd>?</kbd></button>
          <span class="spoken" role="status">{term('level', picture.sentence.level)} {picture.sentence.addr}</span>
        </footer>
      )}
      {dialog == 'help' && <Help close={close} />}
      {dialog == 'find' && picture && <Find close={close} />}
      {dialog == 'login' && session && <Dialog title={t('login')} close={close}><Login access={session.access} dev={session.dev} done={s => (closeDialog(), setSession(s))} /></Dialog>}
      {dialog?.kind && picture && <Change order={dialog} close={close} />}
    </Page.Provider>
  )
}

render(<App />, document.getElementById('app'))

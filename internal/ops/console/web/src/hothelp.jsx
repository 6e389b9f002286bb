// What would relieve the owner of a hot key that ordinary clients read.
import { Command, shellWord } from './command.jsx'
import { count, t } from './text.js'

export const HotHelp = ({ of: k }) => k.help?.proxy && (
  <div id="help" class="stack">
    <h3>{t('help.title')}</h3>
    <p>{t('help.proxy')}</p>
    <Command connect text={`ringcache proxy --upstream ${shellWord(k.addr)} --near-cache 64mb`} />
    <p>{k.help.tracking ? t('help.tracking', count(k.help.tracked_reads)) : t('help.noTracking', count(k.writes), count(k.remedy.connections))}</p>
  </div>
)

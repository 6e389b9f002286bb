// Which files of the repository are pages of the site, and in which order.
import { readFileSync, readdirSync } from 'node:fs'
import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'

export const repository = 'https://github.com/ringcache/ringcache'
export const root = fileURLToPath(new URL('../../', import.meta.url))

const read = file => readFileSync(root + file, 'utf8')

export const version = read('VERSION').trim()

export const excluded = ['bin/**', 'dist/**', '**/testdata/**']

/** @param {string} file a Markdown file, relative to the repository */
export const sitePath = file => file.replace(/(^|\/)README\.md$/, '$1index.md')

/** @param {string} text @param {string} file */
const item = (text, file) => ({ text, link: '/' + sitePath(file).replace(/(index)?\.md$/, '') })

/** Lists the pages below a directory under their own titles. @param {string} dir */
function pagesBelow(dir) {
  return readdirSync(root + dir, { recursive: true })
    .filter(name => name.endsWith('.md') && !/testdata|node_modules/.test(name))
    .map(name => posix.join(dir, name))
    .sort((a, b) => posix.dirname(a).localeCompare(posix.dirname(b)) || a.localeCompare(b))
    .map(file => item(read(file).match(/^# (.*)/m)[1].replaceAll('`', ''), file))
}

// The manual's own table of contents gives the order: a group for each heading, and an entry for
// each table row that begins with a link to a page.
const manual = read('docs/README.md').split(/^## /m).slice(1).map(part => ({
  text: part.split('\n')[0],
  collapsed: false,
  items: [...part.matchAll(/^\| \[(.+?)\]\((.+?\.md)\)/gm)].map(([, text, file]) => item(text, posix.join('docs', file))),
}))

export const sidebar = [
  ...manual,
  { text: 'Folders and packages', collapsed: true, items: [...pagesBelow('internal'), ...pagesBelow('deploy')] },
  { text: 'Decisions', collapsed: true, items: pagesBelow('docs/adr') },
]

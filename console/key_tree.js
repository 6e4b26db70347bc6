// Folds the names of keys into a tree at each colon. It holds no element, and asks nothing. Names
// are binary strings (text.js).

export const MOST_DEPTH = 8;
// Beyond so many entries, the tree only counts. The first level still takes new folders.
const MOST_ENTRIES = 100_000;
const MOST_FIRST_FOLDERS = 20_000;

const { compare } = new Intl.Collator("en", { numeric: true });
const newFolder = (prefix) => ({ prefix, count: 0, unlisted: 0, folders: new Map(), keys: new Set() });

export class KeyTree {
  root = newFolder("");
  #entries = 0;

  // Returns the folders from the root to the name's, as far as they exist or may be made.
  #pathTo(name, makes) {
    const path = [this.root];
    for (let end = name.indexOf(":") + 1; end > 0 && path.length <= MOST_DEPTH; end = name.indexOf(":", end) + 1) {
      const { folders } = path.at(-1);
      const prefix = name.slice(0, end);
      if (!folders.has(prefix)) {
        const hasRoom = this.#entries < MOST_ENTRIES || (path.length === 1 && folders.size < MOST_FIRST_FOLDERS);
        if (!makes || !hasRoom) break;
        folders.set(prefix, newFolder(prefix));
        this.#entries++;
      }
      path.push(folders.get(prefix));
    }
    return path;
  }

  add(name) {
    const path = this.#pathTo(name, true);
    const folder = path.at(-1);
    if (folder.keys.has(name)) return;
    path.forEach((each) => each.count++);
    if (this.#entries++ < MOST_ENTRIES || folder.count === 1) folder.keys.add(name);
    else folder.unlisted++;
  }

  remove(name) {
    const path = this.#pathTo(name, false);
    if (path.at(-1).keys.delete(name)) path.forEach((each) => each.count--);
  }
}

const onlyKeyOf = (folder) =>
  [...folder.keys][0] ?? onlyKeyOf([...folder.folders.values()].find(({ count }) => count > 0));

// Returns the folders, and then the names of the keys. A folder with one key gives way to it.
export function entriesOf(folder) {
  const folders = [...folder.folders.values()];
  const keys = [...folder.keys, ...folders.filter(({ count }) => count === 1).map(onlyKeyOf)];
  return [
    ...folders.filter(({ count }) => count > 1).sort((a, b) => compare(a.prefix, b.prefix)),
    ...keys.sort(compare),
  ];
}

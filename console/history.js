// Puts the changes of DYN.HISTORY into sentences. The files cluster/ring/*_changes.cc write them.
import { withNames } from "./members.js";

const SENTENCES = [
  [/^NEW (\S+) .*/, "$1 founded the ring."],
  [/^JOIN STATES .*/, "Two views of the ring became one."],
  [/^JOIN (\S+) .* begins site (.*)/, "$1 began the site $2."],
  [/^JOIN (\S+) .*/, "$1 began to join the ring."],
  [/^REPLACE (\S+) by (\S+) .*/, "$2 replaced $1."],
  [/^UPDATE (\S+) .*/, "$1 changed its address, zone or weight."],
  [/^ADDRESSES .*/, "Nodes moved to new addresses."],
  [/^LEAVE (\S+)/, "$1 began to leave the ring."],
  [/^LEFT (\S+)/, "$1 left the ring."],
  [/^REMOVE (.*) FORCE$/, "The ring removed $1 by force."],
  [/^REMOVE (.*)/, "The ring removed $1."],
  [/^MOVE: all is fetched$/, "The new replicas finished fetching their data."],
  [/^MOVE: done$/, "The ring finished moving data."],
  [/^SETTINGS N (\d+) R (\d+) W (\d+)$/, "The quorums became N = $1, R = $2 and W = $3."],
  [/^FLUSHALL$/, "A client emptied all databases."],
  [/^FLUSHDB (\d+)$/, "A client emptied database $1."],
  [/^LEVEL (\d+) stays$/, "The ring stayed at feature level $1."],
  [/^LEVEL (\d+)$/, "The ring rose to feature level $1."],
  [/^KEY for contexts$/, "The ring chose its key for signing contexts."],
  [/^BACKUP$/, "A backup was stored."],
  [/^IMPORT$/, "An import began."],
  [/^IMPORT goes on$/, "An import went on."],
  [/^IMPORT ends$/, "An import ended."],
  [/^IMPORT into (.*)/, "An import began to fill $1."],
  [/^IMPORT: another client writes(.*)/, "During an import, another client wrote$1."],
  [/^IMPORT: absent members may write (.*)/, "During an import, absent nodes may have written $1."],
  [/^STRICT (\d+): on$/, "Database $1 became strict."],
  [/^STRICT (\d+): off$/, "Database $1 stopped being strict."],
  [/^STRICT (\d+): forced$/, "The strict database $1 was forced to serve."],
  [/^STRICT (\d+): commands wait$/, "Database $1 began to switch to strict."],
  [/^STRICT (\d+): commands end$/, "Database $1 began to switch from strict."],
  [/^SITE (\S+) is now (\S+)$/, "Site $1 got the name $2."],
  [/^SITE (\S+) is away$/, "Site $1 lost its vote."],
  [/^SITE (\S+) leaves$/, "Site $1 began to leave."],
  [/^SITE (\S+) has compared, and votes$/, "Site $1 caught up, and got its vote."],
  [/^AWAY (.*)/, "These sites lost their votes by force: $1."],
  [/^HOME of database (\d+): any$/, "Database $1 lost its home site."],
  [/^HOME of database (\d+): (.*)/, "Database $1 got the home site $2."],
  [/^DRAINED: (.*)/, "The sites finished a hand-over: $1."],
];

// `history` may still have the bus address of a node that is no member any more.
export function changeInWords(change, history) {
  const [pattern, sentence] = SENTENCES.find(([each]) => each.test(change)) ?? [/.*/, "The ring changed: $&."];
  const former = (id) => {
    const address = history.map(([, , , what]) => what.match(`${id} (\\S+) zone`)?.[1]).find(Boolean);
    return address ? `${id.slice(0, 6)} (bus ${address})` : id.slice(0, 6);
  };
  return withNames(change.replace(pattern, sentence))
    .replace(/\b[0-9a-f]{16,40}\b/g, (id) => `node ${former(id)}`)
    .replace(/^node /, "Node ");
}

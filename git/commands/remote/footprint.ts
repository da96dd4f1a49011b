/** The traces of a remote in a repository, and the edits that erase them or give them another name. */
import type { ByteString } from "../../_bytes.ts";
import { exists } from "../../_files.ts";
import type { ConfigEntry } from "../../config.ts";
import type { RefEntry } from "../../refs/ref_store.ts";
import { prettyRef, type Refspec, unmapRef } from "../../refs/refspec.ts";
import { readRemote, type Remote, remoteNames } from "../../transport/remote.ts";
import type { Context } from "../../verbs/context.ts";
import { appending, type Edits, type SettingEdit } from "./edits.ts";

/** The keys whose value is the name of a remote, with the spelling that git-config(1) gives them. */
const REFERRING_KEYS = [
  { pattern: /^branch\..+\.remote$/, variable: "remote" },
  { pattern: /^branch\..+\.pushremote$/, variable: "pushRemote" },
  { pattern: /^remote\.pushdefault$/, variable: "pushDefault" },
];

/** Where a repository knows of a remote. */
export interface Footprint {
  readonly remote: Remote;
  readonly hasSection: boolean;
  /** The files below `remotes/` and `branches/` that define it (git-fetch(1), "Remotes"). */
  readonly legacyFiles: readonly ByteString[];
  /** The repository's settings that name it. */
  readonly mentions: readonly { section: ByteString; variable: string }[];
  /** Such settings elsewhere, which are not this repository's to change. */
  readonly foreignMentions: readonly ConfigEntry[];
}

/** Finds the definition of a remote, and the settings that refer to it. */
export function footprintOf({ repo, config }: Context, remote: Remote): Footprint {
  const mentions = [];
  const foreignMentions = [];
  for (const entry of config.entries.filter(({ value }) => value === remote.name)) {
    const variable = REFERRING_KEYS.find(({ pattern }) => pattern.test(entry.key))?.variable;
    if (variable === undefined) continue;
    const section = entry.key.slice(0, entry.key.lastIndexOf("."));
    if (entry.scope === "local") mentions.push({ section, variable });
    else foreignMentions.push(entry);
  }

  const isLegacy = remote.urls.length > 0 && !config.has(`remote.${remote.name}.url`) &&
    !/\/|^\.{0,2}$/.test(remote.name);
  const legacyFiles = (isLegacy ? ["remotes", "branches"] : [])
    .map((folder) => `${repo.paths.commonDir}/${folder}/${remote.name}`)
    .filter((path) => exists(path));
  const hasSection = config.subsections("remote").includes(remote.name);
  return { remote, hasSection, legacyFiles, mentions, foreignMentions };
}

/** Whether a fetch from a remote may write a local ref. */
export function fetchesInto({ fetch }: Remote, name: ByteString): boolean {
  return fetch.some((refspec) => !refspec.excludes && unmapRef(refspec, name) !== undefined);
}

function foreignWarnings({ foreignMentions }: Footprint): ByteString[] {
  return foreignMentions.map(({ key, value, scope }) =>
    `warning: The ${scope} setting ${key} still names the remote '${value}'\n`
  );
}

function keptBranchesNotes(branches: readonly RefEntry[]): ByteString[] {
  if (branches.length === 0) return [];
  return [
    branches.length === 1
      ? "Keeping a branch that is not below refs/remotes/. This deletes it:\n"
      : "Keeping the branches that are not below refs/remotes/. This deletes them:\n",
    ...branches.map(({ name }) => `  git branch -d ${prettyRef(name)}\n`),
  ];
}

/** The edits of `git remote remove`. */
export function erasing({ repo }: Context, footprint: Footprint): Edits {
  const { remote, hasSection, mentions, legacyFiles } = footprint;
  const others = remoteNames(repo).filter((name) => name !== remote.name)
    .map((name) => readRemote(repo, name));
  const exclusive = repo.refs.list().filter(({ name }) =>
    fetchesInto(remote, name) && !others.some((other) => fetchesInto(other, name))
  );
  const below = (prefix: ByteString) => exclusive.filter(({ name }) => name.startsWith(prefix));

  // A branch's `merge` names a ref of its remote, and means nothing without it.
  const settings: SettingEdit[] = mentions.flatMap(({ section, variable }) => [
    { key: `${section}.${variable}`, only: remote.name },
    ...variable === "remote" ? [{ key: `${section}.merge` }] : [],
  ]);
  if (hasSection) settings.push({ section: `remote.${remote.name}` });

  return {
    settings,
    deletions: below("refs/remotes/").map(({ name }) => ({ name, message: "remote: remove" })),
    obsoleteFiles: legacyFiles,
    notes: [...keptBranchesNotes(below("refs/heads/")), ...foreignWarnings(footprint)],
  };
}

function formatRefspec({ force, excludes, selects, source, destination }: Refspec): ByteString {
  const mark = excludes ? "^" : force ? "+" : "";
  if (selects === "shared") return `${mark}:`;
  return destination === undefined ? mark + source : `${mark}${source}:${destination}`;
}

/** The edits that give a remote a section under a name, with everything but its fetch refspecs. */
function sectionEdits({ remote, hasSection, legacyFiles }: Footprint, to: ByteString) {
  const edits: SettingEdit[] = [];
  if (hasSection) edits.push({ section: `remote.${remote.name}`, to: `remote.${to}` });
  if (legacyFiles.length === 0) return edits;
  return [
    ...edits,
    ...appending(`remote.${to}.url`, remote.urls),
    { key: `remote.${to}.push` },
    ...appending(`remote.${to}.push`, remote.push.map(formatRefspec)),
  ];
}

/** The edits of `git remote rename`. */
export function renaming({ repo, config }: Context, footprint: Footprint, to: ByteString): Edits {
  const { remote, mentions, legacyFiles } = footprint;
  const oldPrefix = `refs/remotes/${remote.name}/`;
  const newPrefix = `refs/remotes/${to}/`;
  const relocate = (name: ByteString) =>
    name.startsWith(oldPrefix) ? newPrefix + name.slice(oldPrefix.length) : name;
  const messageFor = (name: ByteString) => `remote: renamed ${name} to ${relocate(name)}`;

  const before = legacyFiles.length > 0
    ? remote.fetch.map(formatRefspec)
    : config.all(`remote.${remote.name}.fetch`);
  const after = before.map((text) => text.replace(/(?<=:).*/, relocate));
  const custom = to === remote.name ? [] : before.filter((text, index) => text === after[index]);

  // The refs stay where they are unless a refspec now looks for them under the new name.
  const isRelocated = after.some((text, index) => text !== before[index]);
  const refs = isRelocated ? repo.refs.list(oldPrefix) : [];
  const links = refs.filter(({ symbolic }) => symbolic !== undefined);
  const plain = refs.filter(({ symbolic, broken }) => symbolic === undefined && !broken);

  return {
    settings: [
      ...sectionEdits(footprint, to),
      { key: `remote.${to}.fetch` },
      ...appending(`remote.${to}.fetch`, after),
      ...mentions.map(({ section, variable }) => ({
        key: `${section}.${variable}`,
        only: remote.name,
        to,
      })),
    ],
    deletions: links.map(({ name }) => ({ name })),
    moves: plain.map(({ name }) => ({ from: name, to: relocate(name), message: messageFor(name) })),
    links: links.map(({ name, symbolic }) => ({
      name: relocate(name),
      target: relocate(symbolic!),
      message: messageFor(name),
    })),
    obsoleteFiles: legacyFiles,
    notes: [
      ...custom.map((text) =>
        `warning: Keeping this custom refspec, which you may have to adapt:\n\t${text}\n`
      ),
      ...foreignWarnings(footprint),
    ],
  };
}

/**
 * A fetch from one remote: which refs come, and which may be updated here.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import { type ByteString, fromByteString, toHex } from "../_bytes.ts";
import {
  listDirectory,
  makeDirectories,
  nativePath,
  readFileIfAny,
  removeFile,
  writeFileAtomically,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { editConfig, updateConfigFile } from "../config.ts";
import { approximateDate } from "../date.ts";
import { GitError } from "../errors.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import {
  findAbbreviated,
  isLeftOut,
  mapRef,
  parseRefspec,
  prettyRef,
  refPrefixes,
  type Refspec,
  TAG_REFSPEC,
  unmapRef,
} from "../refspec.ts";
import {
  FetchSession,
  INFINITE_DEPTH,
  isConnected,
  type RemoteRef,
} from "../transport/fetch_pack.ts";
import type { NegotiationAlgorithm } from "../transport/negotiator.ts";
import { anonymousUrl, type Remote } from "../transport/remote.ts";
import { newShallowRoots } from "../transport/shallow_roots.ts";
import { checkedOutAt, listWorktrees } from "../worktree_list.ts";
import { connect, protocolVersion, remoteMessages } from "./_connect.ts";
import { installTracking } from "./_create_branch.ts";
import { mustRun } from "./_nested.ts";
import { hasPromisor } from "./_promisor.ts";
import { type Context, die, Exit } from "./context.ts";
import type { FetchOptions } from "./fetch.ts";

/** One ref that is fetched. */
interface FetchItem {
  /** Name on the other side. */
  readonly name: ByteString;
  readonly id: ObjectId;
  /** The ref here that takes it. */
  readonly peer: { name: ByteString; force: boolean; oldId: ObjectId } | undefined;
  status: "merge" | "not-for-merge" | "ignore";
}

/** The outcome for one local ref. */
interface LocalUpdate {
  /** The line that reports it; empty for none. */
  readonly text: ByteString;
  readonly failed: boolean;
  /** Another ref's name was in the way. */
  readonly conflict: boolean;
}

/** A fetch from one remote. */
export class FetchRun {
  /** The refs that were set. */
  readonly updated: { name: ByteString; id: ObjectId }[] = [];
  /** The failures that it reported and went on after. Rejected updates are not among them. */
  readonly errors: GitError[] = [];
  readonly context: Context;
  readonly options: FetchOptions;
  readonly verbosity: number;
  readonly dryRun: boolean;
  readonly append: boolean;
  readonly writeHead: boolean;
  /** The text for reflogs. */
  readonly action: ByteString;
  #columnWidth = 10;
  #compact = false;
  #shownUrl = false;
  #head = "";
  #transaction: RefUpdate[] | undefined;
  /** The ends of the remote's history. A ref that needs one of them is rejected. */
  #offeredRoots: readonly ObjectId[] = [];

  constructor(context: Context, options: FetchOptions, action: ByteString, append: boolean) {
    this.context = context;
    this.options = options;
    this.verbosity = options.quiet ? -1 : options.verbose ?? 0;
    this.dryRun = options.dryRun === true;
    this.append = append;
    this.writeHead = !this.dryRun && options.writeFetchHead !== false;
    this.action = action;
    this.#compact = context.config.get("fetch.output")?.toLowerCase() === "compact";
  }

  #existing(name: ByteString): ObjectId {
    return this.context.repo.refs.id(name) ?? this.context.repo.algorithm.zero;
  }

  #localName(name: ByteString): ByteString {
    if (name.startsWith("refs/")) return name;
    return /^(?:heads|tags|remotes)\//.test(name) ? `refs/${name}` : `refs/heads/${name}`;
  }

  #peer(name: ByteString, force: boolean): FetchItem["peer"] {
    return { name, force, oldId: this.#existing(name) };
  }

  /** Refs that one refspec takes. */
  #expand(
    refs: readonly RemoteRef[],
    refspec: Refspec,
    missingOk: boolean,
    status: FetchItem["status"] = "not-for-merge",
  ): FetchItem[] {
    if (refspec.negative) return [];
    const out: FetchItem[] = [];
    if (refspec.pattern) {
      for (const ref of refs) {
        if (ref.id === undefined) continue;
        const to = mapRef(refspec, ref.name);
        if (to === undefined) {
          const middle = refspec.destination === undefined || refspec.destination === ""
            ? mapRef({ ...refspec, destination: "*" }, ref.name)
            : undefined;
          if (middle !== undefined) {
            out.push({ name: ref.name, id: ref.id, peer: undefined, status });
          }
          continue;
        }
        out.push({ name: ref.name, id: ref.id, peer: this.#peer(to, refspec.force), status });
      }
    } else {
      const name = refspec.source === "" ? "HEAD" : refspec.source;
      let found: RemoteRef | undefined;
      if (refspec.exactId) found = { name, id: name };
      else {
        found = findAbbreviated(refs, name);
        if (found?.id === undefined) {
          if (missingOk || this.options.missingOk) return [];
          die(`The remote has no ref named ${name}`);
        }
      }
      const to = refspec.destination;
      out.push({
        name: found.name,
        id: found.id!,
        peer: to === undefined || to === ""
          ? undefined
          : this.#peer(this.#localName(to), refspec.force),
        status,
      });
    }
    return out.filter((item) => {
      if (item.peer === undefined) return true;
      if (item.peer.name.startsWith("refs/") && isRefName(item.peer.name)) return true;
      this.context.err(
        `error: Skipping '${item.peer.name}', which is not allowed as the name of a local ref\n`,
      );
      return false;
    });
  }

  #prefetched(refspecs: readonly Refspec[]): Refspec[] {
    return refspecs.flatMap((refspec) => {
      if (refspec.negative) return [refspec];
      const to = refspec.destination;
      if (to === undefined || to === "" || refspec.source.startsWith("refs/tags/")) return [];
      return [{
        ...refspec,
        force: true,
        destination: `refs/prefetch/${to.replace(/^refs\//, "")}`,
      }];
    });
  }

  /** Tags of the other side that point at what is here, or comes. */
  #tagsToFollow(refs: readonly RemoteRef[], items: readonly FetchItem[]): FetchItem[] {
    const { repo } = this.context;
    const coming = new Set(items.map((item) => item.id));
    const listed = new Set(items.map((item) => item.peer?.name));
    const here = (id: ObjectId): boolean => coming.has(id) || repo.objects.has(id);
    const out: FetchItem[] = [];
    for (const ref of refs) {
      if (ref.id === undefined || !ref.name.startsWith("refs/tags/")) continue;
      if (!here(ref.id) && !(ref.peeled !== undefined && here(ref.peeled))) continue;
      if (repo.refs.exists(ref.name) || listed.has(ref.name) || !isRefName(ref.name)) continue;
      out.push({
        name: ref.name,
        id: ref.id,
        peer: this.#peer(ref.name, false),
        status: "not-for-merge",
      });
    }
    return out;
  }

  #refMap(
    remote: Remote,
    refs: readonly RemoteRef[],
    refspecs: readonly Refspec[],
    tags: "default" | "set" | "unset",
    remoteFetch: readonly Refspec[],
    refmap: readonly Refspec[] | undefined,
  ): { items: FetchItem[]; autotags: boolean } {
    const { context } = this;
    const items: FetchItem[] = [];
    const opportunistic: FetchItem[] = [];
    let autotags = false;
    if (refspecs.length > 0) {
      for (const refspec of refspecs) {
        items.push(...this.#expand(refs, refspec, false));
        if (refspec.destination !== undefined && refspec.destination !== "") autotags = true;
      }
      for (const item of items) item.status = "merge";
      const named = items.map((item): RemoteRef => ({ name: item.name, id: item.id }));
      for (const refspec of refmap ?? remoteFetch) {
        opportunistic.push(...this.#expand(named, refspec, true, "ignore"));
      }
    } else {
      if (refmap !== undefined) {
        die("Cannot use --refmap without a refspec among the arguments");
      }
      const branch = currentBranch(context.repo);
      const merges = branch === undefined ? [] : context.config.all(`branch.${branch}.merge`);
      const own = branch !== undefined && merges.length > 0 &&
        context.config.entry(`branch.${branch}.remote`)?.value === remote.name;
      if (remoteFetch.length > 0 || own) {
        remoteFetch.forEach((refspec, i) => {
          const found = this.#expand(refs, refspec, false);
          if (refspec.destination !== undefined && refspec.destination !== "") autotags = true;
          if (i === 0 && merges.length === 0 && found.length > 0 && !refspec.pattern) {
            found[0]!.status = "merge";
          }
          items.push(...found);
        });
        if (own) {
          for (const merge of merges) {
            let found = false;
            for (const item of items) {
              if (item.name !== merge && findAbbreviated([item], merge) === undefined) continue;
              item.status = "merge";
              found = true;
            }
            if (found) continue;
            items.push(...this.#expand(
              refs,
              { ...TAG_REFSPEC, pattern: false, source: merge, destination: undefined },
              true,
              "merge",
            ));
          }
        }
      } else if (!this.options.prefetch) {
        const head = refs.find((ref) => ref.name === "HEAD");
        if (head?.id === undefined) die("The remote has no HEAD; name the branch to fetch");
        items.push({ name: "HEAD", id: head.id, peer: undefined, status: "merge" });
      }
    }
    if (tags === "set") items.push(...this.#expand(refs, TAG_REFSPEC, false));
    else if (tags === "default" && autotags) items.push(...this.#tagsToFollow(refs, items));
    items.push(...opportunistic);
    const negative = (refspecs.length > 0 ? refspecs : remoteFetch).filter((one) => one.negative);
    const kept = negative.length === 0
      ? items
      : items.filter((item) => !isLeftOut(negative, item.name));
    return { items: this.#withoutDuplicates(kept), autotags };
  }

  #withoutDuplicates(items: readonly FetchItem[]): FetchItem[] {
    const byPeer = new Map<ByteString, FetchItem>();
    return items.filter((item) => {
      if (item.peer === undefined) return true;
      const first = byPeer.get(item.peer.name);
      if (first === undefined) {
        byPeer.set(item.peer.name, item);
        return true;
      }
      if (first.name === item.name) return false;
      if (first.status !== "ignore" && item.status !== "ignore") {
        die(`The refspecs map two refs to ${item.peer.name}: ${first.name} and ${item.name}`);
      }
      if (first.status !== "ignore") {
        this.context.warn(
          `Storing ${first.name} in ${item.peer.name}, which the settings reserve for ` +
            `${item.name}`,
        );
      } else die(`The settings map two refs to ${item.peer.name}: ${first.name} and ${item.name}`);
      return false;
    });
  }

  #line(
    code: string,
    summary: ByteString,
    error: ByteString | undefined,
    from: ByteString,
    to: ByteString,
    width: number,
  ): ByteString {
    if (this.verbosity < 0) return "";
    const shown = prettyRef(from);
    const target = prettyRef(to);
    let arrow = `${shown.padEnd(this.#columnWidth)} -> ${target}`;
    if (this.#compact) {
      arrow = `${shown} -> ${target}`;
      if (shown === target) arrow = `${shown.padEnd(this.#columnWidth)} -> *`;
      else {
        const at = target.indexOf(shown);
        if (at >= 0 && (at === 0 || target[at - 1] === "/")) {
          arrow = `${shown.padEnd(this.#columnWidth)} -> ${target.slice(0, at)}*${
            target.slice(at + shown.length)
          }`;
        }
      }
    }
    return `${code} ${summary.padEnd(width)} ${arrow}${error === undefined ? "" : `  (${error})`}`;
  }

  #prepareColumns(items: readonly FetchItem[]): void {
    this.#columnWidth = 10;
    if (this.verbosity < 0) return;
    const columns = Number(this.context.env.get("COLUMNS") ?? "80") || 80;
    for (const item of items) {
      if (item.peer === undefined || item.name === "HEAD") continue;
      if (this.verbosity === 0 && item.peer.oldId === item.id) continue;
      const from = prettyRef(item.name).length;
      const to = this.#compact ? from : prettyRef(item.peer.name).length;
      const most = this.#compact ? Math.floor(columns * 2 / 3) : columns;
      if (21 + from + 4 + to >= most) continue;
      this.#columnWidth = Math.max(this.#columnWidth, from);
    }
  }

  #summaryWidth(items: readonly FetchItem[]): number {
    const { context } = this;
    const zero = context.repo.algorithm.zero;
    let most = -1;
    for (const item of items) {
      for (const id of [item.peer?.oldId, item.id]) {
        if (id === undefined || id === zero) continue;
        most = Math.max(most, context.abbrev(id).length);
      }
    }
    return 2 * (most < 0 ? 7 : most) + 3;
  }

  #urlHeader(url: ByteString): void {
    if (this.#shownUrl) return;
    this.#shownUrl = true;
    let text = url.replace(/\/+$/, "");
    if (text.length > 5 && text.endsWith(".git")) text = text.slice(0, -4);
    this.context.err(`From ${text}\n`);
  }

  /** Writes a ref; returns whether it failed, and whether a name was in the way. */
  #update(
    message: ByteString,
    name: ByteString,
    newId: ObjectId,
    oldId: ObjectId | undefined,
  ): { failed: boolean; conflict: boolean } {
    if (this.dryRun) return { failed: false, conflict: false };
    const update: RefUpdate = {
      name,
      newId,
      message: `${this.action}: ${message}`,
      ...(oldId === undefined ? {} : { oldId }),
    };
    if (this.#transaction !== undefined) {
      this.#transaction.push(update);
      return { failed: false, conflict: false };
    }
    try {
      this.context.repo.refs.update(update);
      this.updated.push({ name, id: newId });
      return { failed: false, conflict: false };
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      this.errors.push(error);
      this.context.err(`error: ${error.message}\n`);
      return {
        failed: true,
        conflict: this.context.repo.refs.conflict(name) !== undefined,
      };
    }
  }

  #updateLocal(
    item: FetchItem,
    what: ByteString,
    width: number,
  ): LocalUpdate {
    const { context, options } = this;
    const { repo } = context;
    const zero = repo.algorithm.zero;
    const peer = item.peer!;
    const to = prettyRef(peer.name);
    const force = options.force || peer.force;
    if (!repo.objects.has(item.id)) die(`Object ${item.id} is missing after the fetch`);
    const old = peer.oldId;
    const refused = (why: ByteString): LocalUpdate => ({
      text: this.#line("!", "[rejected]", why, what, to, width),
      failed: true,
      conflict: false,
    });
    if (old === item.id) {
      return {
        text: this.verbosity > 0 ? this.#line("=", "[up to date]", undefined, what, to, width) : "",
        failed: false,
        conflict: false,
      };
    }
    if (
      !options.updateHeadOk && old !== zero &&
      checkedOutAt(listWorktrees(repo), peer.name) !== undefined
    ) return refused("can't fetch into checked-out branch");
    const done = (
      result: { failed: boolean; conflict: boolean },
      code: string,
      summary: ByteString,
      note?: ByteString,
    ): LocalUpdate => ({
      text: this.#line(
        result.failed ? "!" : code,
        summary,
        result.failed ? "unable to update local ref" : note,
        what,
        to,
        width,
      ),
      failed: result.failed,
      conflict: result.conflict,
    });
    if (old !== zero && peer.name.startsWith("refs/tags/")) {
      if (!force) return refused("would clobber existing tag");
      return done(this.#update("updating tag", peer.name, item.id, undefined), "t", "[tag update]");
    }
    const current = old === zero ? undefined : peelTo(repo.objects, old, "commit");
    const updated = peelTo(repo.objects, item.id, "commit");
    if (current === undefined || updated === undefined) {
      const [message, summary] = item.name.startsWith("refs/tags/")
        ? ["storing tag", "[new tag]"]
        : item.name.startsWith("refs/heads/")
        ? ["storing head", "[new branch]"]
        : ["storing ref", "[new ref]"];
      return done(this.#update(message, peer.name, item.id, undefined), "*", summary);
    }
    const check = options.showForcedUpdates ?? context.config.bool("fetch.showforcedupdates", true);
    const forward = !check || isAncestor(repo.objects, current, updated);
    if (forward) {
      return done(
        this.#update("fast-forward", peer.name, item.id, old),
        " ",
        `${context.abbrev(current)}..${context.abbrev(item.id)}`,
      );
    }
    if (force) {
      return done(
        this.#update("forced-update", peer.name, item.id, old),
        "+",
        `${context.abbrev(current)}...${context.abbrev(item.id)}`,
        "forced update",
      );
    }
    return refused("non-fast-forward");
  }

  /** Whether an item would make this repository shallow, or more so. That is only a warning. */
  #rejectsShallow(item: FetchItem): boolean {
    if (newShallowRoots(this.context.repo, [item.id], this.#offeredRoots).length === 0) {
      return false;
    }
    const name = item.peer?.name ?? item.name;
    this.context.warn(
      `Skipping ${name}, whose history is shallow; pass --update-shallow to accept it`,
    );
    return true;
  }

  /** Writes refs and `FETCH_HEAD`. Returns whether anything failed. */
  #store(
    url: ByteString,
    remote: Remote,
    items: readonly FetchItem[],
    promised: boolean,
    connected: boolean,
  ): boolean {
    const { context } = this;
    const { repo } = context;
    items = items.filter((item) => !this.#rejectsShallow(item));
    const width = this.verbosity >= 0 ? this.#summaryWidth(items) : 0;
    if (
      !connected &&
      !isConnected(repo, items.map((item) => item.id), { promised })
    ) {
      const error = new GitError("protocol", `The history from ${url} is incomplete`);
      this.errors.push(error);
      context.error(`${error.message}\n`);
      return true;
    }
    this.#prepareColumns(items);
    let failed = false, conflict = false;
    for (const wanted of ["merge", "not-for-merge", "ignore"] as const) {
      for (const item of items) {
        if (this.writeHead && peelTo(repo.objects, item.id, "commit") === undefined) {
          if (item.status === "merge") item.status = "not-for-merge";
        }
        if (item.status !== wanted) continue;
        let kind = "", what: ByteString = "";
        if (item.name === "HEAD") { /* Neither kind nor name. */ }
        else if (item.name.startsWith("refs/heads/")) {
          kind = "branch";
          what = item.name.slice(11);
        } else if (item.name.startsWith("refs/tags/")) {
          kind = "tag";
          what = item.name.slice(10);
        } else if (item.name.startsWith("refs/remotes/")) {
          kind = "remote-tracking branch";
          what = item.name.slice(13);
        } else what = item.name;
        let from = url.replace(/\/+$/, "");
        if (from.length > 5 && from.endsWith(".git")) from = from.slice(0, -4);
        if (item.status !== "ignore") {
          const note = what === "" ? "" : `${kind === "" ? "" : `${kind} `}'${what}' of `;
          this.#head += `${item.id}\t${item.status === "merge" ? "" : item.status}\t${note}${
            from.replaceAll("\n", "\\n")
          }\n`;
          if (this.#transaction === undefined) this.#flushHead();
        }
        let text: ByteString = "";
        if (item.peer !== undefined) {
          const result = this.#updateLocal(item, what, width);
          text = result.text;
          failed ||= result.failed;
          conflict ||= result.conflict;
        } else if (this.writeHead || this.dryRun) {
          text = this.#line(
            "*",
            kind === "" ? "branch" : kind,
            undefined,
            what === "" ? "HEAD" : what,
            "FETCH_HEAD",
            width,
          );
        }
        if (text !== "") {
          this.#urlHeader(url);
          context.err(` ${text}\n`);
        }
      }
    }
    if (conflict) {
      context.err(
        "error: Cannot store some refs, because others are in the way of their names\n" +
          `Remove outdated ones with 'git remote prune ${remote.name}', and fetch again.\n`,
      );
    }
    return failed;
  }

  #flushHead(): void {
    if (!this.writeHead || this.#head === "") return;
    Deno.writeFileSync(
      nativePath(`${this.context.repo.paths.gitDir}/FETCH_HEAD`),
      fromByteString(this.#head),
      { append: true },
    );
    this.#head = "";
  }

  #prune(
    refspecs: readonly Refspec[],
    items: readonly FetchItem[],
    url: ByteString,
  ): boolean {
    const { context } = this;
    const { repo } = context;
    const stale = staleRefs(context, refspecs, new Set(items.map((item) => item.name)));
    if (stale.length === 0) return false;
    let failed = false;
    if (!this.dryRun) {
      const updates = stale.map((name): RefUpdate => ({
        name,
        newId: repo.algorithm.zero,
        noDeref: true,
        message: "fetch: prune",
      }));
      if (this.#transaction !== undefined) this.#transaction.push(...updates);
      else {
        try {
          repo.refs.transaction(updates);
        } catch (error) {
          if (!(error instanceof GitError)) throw error;
          context.err(`error: Cannot prune: ${error.message}\n`);
          failed = true;
        }
      }
    }
    if (this.verbosity >= 0) {
      this.#prepareColumns([]);
      let width = 7;
      for (const name of stale) {
        const id = repo.refs.id(name);
        if (id !== undefined) width = Math.max(width, context.abbrev(id).length);
      }
      width = 2 * width + 3;
      const gone = new Set(stale);
      for (const name of stale) {
        this.#urlHeader(url);
        context.err(` ${this.#line("-", "[deleted]", undefined, "(none)", name, width)}\n`);
      }
      warnDangling(context, gone, this.dryRun);
    }
    return failed;
  }

  /** The refs to fetch and prune, from the arguments and the settings of the remote. */
  #scope(remote: Remote, refspecTexts: readonly ByteString[]) {
    const { context, options } = this;
    let refspecs: Refspec[] = [];
    for (let i = 0; i < refspecTexts.length; i++) {
      let text = refspecTexts[i]!;
      if (text === "tag") {
        const name = refspecTexts[++i];
        if (name === undefined) die("The word 'tag' must be followed by the name of a tag");
        text = `refs/tags/${name}:refs/tags/${name}`;
      }
      refspecs.push(parseRefspec(text, "fetch"));
    }
    let remoteFetch = [...remote.fetch];
    const refmap = options.refmap?.length
      ? options.refmap.filter((text) => text !== "").map((text) => parseRefspec(text, "fetch"))
      : undefined;
    const prune = options.prune ?? remote.prune ?? context.config.bool("fetch.prune") ?? false;
    const pruneTags = options.pruneTags ?? remote.pruneTags ??
      context.config.bool("fetch.prunetags") ?? false;
    if (prune && pruneTags && (refspecs.length === 0 || remote.configured)) {
      if (refspecs.length > 0) { /* Only what was named is looked at. */ }
      else remoteFetch.push(TAG_REFSPEC);
      if (refspecs.length === 0 && remote.fetch.length === 0 && !remote.configured) {
        refspecs.push(TAG_REFSPEC);
      }
    }
    if (options.prefetch) {
      refspecs = this.#prefetched(refspecs);
      remoteFetch = this.#prefetched(remoteFetch);
    }
    let tags: "default" | "set" | "unset" = "default";
    if (options.tags !== undefined) tags = options.tags ? "set" : "unset";

    if (tags === "default") {
      if (remote.tagOption === "--tags") tags = "set";
      else if (remote.tagOption === "--no-tags") tags = "unset";
    }
    return { refspecs, remoteFetch, refmap, prune, tags };
  }

  async #writeCommitGraph(): Promise<void> {
    const { context, options } = this;
    if (
      this.dryRun || !(options.writeCommitGraph ?? context.config.bool("fetch.writecommitgraph"))
    ) return;
    await mustRun(context, ["commit-graph", "write", "--reachable"]);
    chainCommitGraph(context);
  }

  /** The refs of the remote that can matter; none where only ids are asked for. */
  async #listRefs(
    session: FetchSession,
    remote: Remote,
    refspecs: Refspec[],
    remoteFetch: Refspec[],
    tags: string,
  ): Promise<RemoteRef[]> {
    const { context } = this;
    const { repo } = context;
    let prefixes: ByteString[] = [];
    let list = true;
    if (refspecs.length > 0) {
      prefixes = refPrefixes(refspecs, "fetch");
      list = refspecs.some((refspec) => !refspec.exactId);
    } else {
      prefixes = refPrefixes(remoteFetch, "fetch");
      const branch = currentBranch(repo);
      if (
        branch !== undefined &&
        context.config.entry(`branch.${branch}.remote`)?.value === remote.name
      ) prefixes.push(...context.config.all(`branch.${branch}.merge`));
      if (prefixes.length === 0) prefixes.push("HEAD");
    }
    if (tags !== "unset") {
      list = true;
      if (prefixes.length > 0) prefixes.push("refs/tags/");
    }
    return list ? await session.listRefs(prefixes) : [];
  }

  /** Fetches; returns the exit code. */
  async one(remote: Remote, refspecTexts: readonly ByteString[]): Promise<number> {
    const { context, options } = this;
    const { repo } = context;
    const { gitDir } = repo.paths;
    const { refspecs, remoteFetch, refmap, prune, tags } = this.#scope(remote, refspecTexts);
    if (!this.append && this.writeHead) {
      try {
        Deno.writeFileSync(nativePath(`${gitDir}/FETCH_HEAD`), new Uint8Array(0));
      } catch (error) {
        throw new Exit(1, `error: cannot open '.git/FETCH_HEAD': ${(error as Error).message}\n`);
      }
    }
    const url = remote.urls[0]!;
    const shownUrl = anonymousUrl(url);
    const transport = connect(context, url, {
      program: options.uploadPack ?? remote.uploadPack,
      open: options.open,
    });
    const messages = remoteMessages(context);
    let filter = options.filter || undefined;
    if (filter === undefined && options.filter !== false && remote.promisor) filter = remote.filter;
    const promised = hasPromisor(repo.config);
    let depth: number | undefined;
    if (options.unshallow) depth = INFINITE_DEPTH;
    else if (options.deepen !== undefined) depth = Number(options.deepen);
    else if (options.depth !== undefined) depth = Number(options.depth);
    const since = options.shallowSince;
    const deepen = depth !== undefined || since !== undefined ||
      (options.shallowExclude ?? []).length > 0;
    let failed = false;
    try {
      const session = await FetchSession.open(transport, {
        version: protocolVersion(context),
        serverOptions: options.serverOption ?? [],
      });
      const refs = await this.#listRefs(session, remote, refspecs, remoteFetch, tags);
      const { items, autotags } = this.#refMap(remote, refs, refspecs, tags, remoteFetch, refmap);
      if (session.version !== 2) refuseUnadvertised(session, refs, items);
      if (!options.updateHeadOk) {
        const worktrees = listWorktrees(repo);
        for (const item of items) {
          const at = item.peer && checkedOutAt(worktrees, item.peer.name);
          if (at) {
            die(
              `Cannot fetch into '${item.peer!.name}': the working tree '${at.path}' is on ` +
                "that branch",
            );
          }
        }
      }
      if (options.atomic) this.#transaction = [];
      const follow = tags === "default" && autotags;
      if (prune) {
        failed = this.#prune(
          refspecs.length > 0 ? refspecs : remoteFetch,
          items,
          shownUrl,
        );
      }
      const haveTips = negotiationTips(context, options);
      const bring = async (
        wanted: readonly FetchItem[],
        includeTags: boolean,
        deepens: boolean,
      ): Promise<boolean> => {
        const all = wanted.map((item) => item.id);
        if (!deepens && !options.refetch && isConnected(repo, all, { promised })) return true;
        const needed = wanted.filter((item) => item.peer?.oldId !== item.id);
        const limit = context.config.int("fetch.unpacklimit") ??
          context.config.int("transfer.unpacklimit") ??
          100;
        const { offeredRoots } = await session.fetch(repo, {
          wants: (needed.length > 0 ? needed : wanted).map((item) => item.id),
          ...deepens && {
            depth,
            relative: options.deepen !== undefined,
            since: since === undefined ? undefined : approximateDate(since),
            not: options.shallowExclude ?? [],
          },
          filter,
          includeTags,
          remoteRefs: refs,
          haveTips,
          noNegotiation: options.refetch === true,
          negotiation: negotiationAlgorithm(context),
          updateShallow: options.updateShallow === true,
          strict: context.config.bool("fetch.fsckobjects") ??
            context.config.bool("transfer.fsckobjects") ??
            false,
          unpackLimit: options.keep ? 0 : limit,
          quiet:
            !(options.progress || (currentProcess().isTerminal("stderr") && this.verbosity >= 0)),
          remoteMessage: messages.write,
          ...options.transfer,
        });
        messages.end();
        repo.refs.invalidate();
        this.#offeredRoots = offeredRoots;
        return false;
      };
      const connected = items.length === 0 || await bring(items, follow, deepen);
      if (filter !== undefined && options.filter !== undefined) {
        registerPartialClone(context, remote.name, filter);
      }
      if (
        items.length > 0 &&
        this.#store(shownUrl, remote, items, promised || filter !== undefined, connected)
      ) {
        failed = true;
      }
      if (follow && !(failed && this.#transaction !== undefined)) {
        // Tags that came with the pack, or whose objects were here.
        const more = this.#tagsToFollow(refs, this.#transaction === undefined ? [] : items);
        if (more.length > 0) {
          const together = await bring(more, false, false);
          if (this.#store(shownUrl, remote, more, promised, together)) failed = true;
        }
      }
      await session.close();
      if (this.#transaction !== undefined) {
        if (failed) return 1;
        try {
          if (this.#transaction.length > 0) repo.refs.transaction(this.#transaction);
        } catch (error) {
          if (!(error instanceof GitError)) throw error;
          context.err(`error: ${error.message}\n`);
          return 1;
        }
        this.#transaction = undefined;
        this.#flushHead();
      }
      if (options.setUpstream) this.#setUpstream(remote, items);
      if (!failed) await this.#writeCommitGraph();
    } catch (error) {
      messages.end();
      await transport.close();
      throw error;
    }
    return failed ? 1 : 0;
  }

  #setUpstream(remote: Remote, items: readonly FetchItem[]): void {
    const { context } = this;
    const branch = currentBranch(context.repo);
    const sources = items.filter((item) => item.peer === undefined);
    if (sources.length > 1) {
      context.warn("Ignoring --set-upstream, because more than one branch was fetched");
      return;
    }
    const source = sources[0];
    if (source === undefined) {
      context.warn(
        "Ignoring --set-upstream, because no branch was named; name one",
      );
      return;
    }
    if (branch === undefined) {
      context.warn(
        `Cannot make '${source.name.replace(/^refs\/heads\//, "")}' of '${remote.name}' the ` +
          "upstream: HEAD is detached",
      );
      return;
    }
    if (source.name === "HEAD" || source.name.startsWith("refs/heads/")) {
      installTracking(context, branch, remote.name, [source.name], true);
    } else if (source.name.startsWith("refs/remotes/")) {
      context.warn(
        "Ignoring --set-upstream, because the source is itself a remote-tracking branch",
      );
    } else if (source.name.startsWith("refs/tags/")) {
      context.warn("Ignoring --set-upstream, because the source is a tag");
    } else context.warn("Ignoring --set-upstream, because the source is not a branch");
  }
}

/** Makes a commit graph the only layer of a chain, which is where a fetch leaves it. */
function chainCommitGraph(context: Context): void {
  const { objects, algorithm } = context.repo;
  const single = `${objects.directory}/info/commit-graph`;
  const data = readFileIfAny(single);
  if (data === undefined) return;
  const name = toHex(data, data.length - algorithm.rawSize);
  const directory = `${objects.directory}/info/commit-graphs`;
  makeDirectories(directory);
  Deno.renameSync(nativePath(single), nativePath(`${directory}/graph-${name}.graph`));
  writeFileAtomically(`${directory}/commit-graph-chain`, `${name}\n`, {
    fsync: context.repo.fsync,
  });
  for (const entry of listDirectory(directory)) {
    if (entry.name.endsWith(".graph") && entry.name !== `graph-${name}.graph`) {
      removeFile(`${directory}/${entry.name}`);
    }
  }
}

/** Older protocols give only what they show, unless the server says otherwise. */
function refuseUnadvertised(
  session: FetchSession,
  refs: readonly RemoteRef[],
  items: readonly FetchItem[],
): void {
  if (
    session.capabilities.has("allow-tip-sha1-in-want") ||
    session.capabilities.has("allow-reachable-sha1-in-want")
  ) return;
  const shown = new Set(refs.map((ref) => ref.id));
  const hidden = items.find((item) => item.name === item.id && !shown.has(item.id));
  if (hidden !== undefined) {
    throw new Exit(
      1,
      `error: Cannot fetch ${hidden.id}: this server only sends what its refs point to\n`,
    );
  }
}

/** Refs here that a remote would have written, whose source is gone there. */
export function staleRefs(
  context: Context,
  refspecs: readonly Refspec[],
  present: ReadonlySet<ByteString>,
): ByteString[] {
  const out: ByteString[] = [];
  for (const ref of context.repo.refs.list()) {
    if (ref.symbolic !== undefined) continue;
    const sources: ByteString[] = [];
    for (const refspec of refspecs) {
      const destination = refspec.destination;
      const full = refspec.pattern || destination === undefined || destination === "" ||
          destination.startsWith("refs/")
        ? refspec
        : { ...refspec, destination: `refs/heads/${destination}` };
      const source = unmapRef(full, ref.name);
      if (source !== undefined && !isLeftOut(refspecs, source)) sources.push(source);
    }
    if (sources.length === 0) continue;
    const there = sources.some((source) =>
      present.has(source) || present.has(`refs/heads/${source}`) ||
      present.has(`refs/tags/${source}`)
    );
    if (!there) out.push(ref.name);
  }
  return out;
}

/** Says which symbolic refs lead nowhere once others are gone. */
export function warnDangling(
  context: Context,
  gone: ReadonlySet<ByteString>,
  future: boolean,
): void {
  const refs = context.repo.refs;
  for (const name of refs.list().map((ref) => ref.name)) {
    let value: ReturnType<typeof refs.read>;
    try {
      value = refs.read(name);
    } catch {
      continue;
    }
    if (value?.kind !== "symbolic" || !gone.has(value.target)) continue;
    context.err(`   (${name} ${future ? "will become" : "has become"} dangling)\n`);
  }
}

/** Records that objects missing here can be had from a remote. */
export function registerPartialClone(
  context: Context,
  remote: ByteString,
  filter: ByteString,
): void {
  const file = `${context.repo.paths.commonDir}/config`;
  updateConfigFile(file, (text) => {
    const put = (key: ByteString, value: ByteString): void => {
      text = editConfig(text, `file ${file}`, key, value, { all: true }).text;
    };
    put("core.repositoryformatversion", "1");
    put(`remote.${remote}.promisor`, "true");
    put(`remote.${remote}.partialclonefilter`, filter);
    return text;
  });
}

/** Returns the commits that `--negotiation-tip` names. */
export function negotiationTips(context: Context, options: FetchOptions): ObjectId[] | undefined {
  const texts = options.negotiationTip ?? [];
  if (texts.length === 0) return undefined;
  const { repo } = context;
  return texts.flatMap((text) => {
    if (!/[*?[]/.test(text)) {
      const id = context.tryRevision(text);
      if (id === undefined) die(`Cannot find an object named '${text}'`);
      if (!repo.objects.has(id)) die(`Object ${id} is missing from this repository`);
      return [id];
    }
    const prefix = text.startsWith("refs/") ? text : `refs/${text}`;
    const pattern = new RegExp(
      `^${prefix.replace(/[.+^${}()|\\]/g, "\\$&").replaceAll("*", ".*").replaceAll("?", ".")}$`,
    );
    const found = repo.refs.list().filter((ref) => !ref.broken && pattern.test(ref.name));
    if (found.length === 0) {
      context.warn(`No ref matches --negotiation-tip=${text}, so it has no effect`);
    }
    return found.map((ref) => ref.id);
  });
}

/** The setting `fetch.negotiationAlgorithm`. */
export function negotiationAlgorithm(context: Context): NegotiationAlgorithm {
  const text = context.config.get("fetch.negotiationalgorithm")?.toLowerCase() ??
    (context.config.bool("feature.experimental", false) ? "skipping" : "default");
  if (text === "default" || text === "consecutive") return "consecutive";
  if (text === "skipping" || text === "noop") return text;
  return die(
    `fetch.negotiationAlgorithm must be consecutive, skipping, noop or default, not '${text}'`,
  );
}

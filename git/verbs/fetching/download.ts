/**
 * The part of a fetch that talks to the remote: its list of refs, and the objects that are missing.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { currentProcess } from "../../_process.ts";
import { editConfig, updateConfigFile } from "../../config.ts";
import { approximateDate } from "../../text/date.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { FULL_DEPTH } from "../../history/shallow.ts";
import {
  type FetchRequest,
  FetchSession,
  isConnected,
  type RemoteRef,
} from "../../transport/fetch_pack.ts";
import type { NegotiationAlgorithm } from "../../transport/negotiator.ts";
import { anonymousUrl, type Remote } from "../../transport/remote.ts";
import { newShallowRoots } from "../../transport/shallow_roots.ts";
import { hasWildcard } from "../../text/glob.ts";
import { connect, protocolVersion, remoteMessages } from "../connect.ts";
import { parseRevs } from "../revisions.ts";
import { type Context, die, Exit, refuse } from "../context.ts";
import type { FetchOptions } from "../fetch.ts";
import { hasPromisor } from "../../repository/config_files.ts";

const DEFAULT_UNPACK_LIMIT = 100;

type Boundary = Pick<FetchRequest, "depth" | "relative" | "since" | "not">;

/** Where the options move the end of the history; `undefined` if they leave it alone. */
function boundaryOf(options: FetchOptions): Boundary | undefined {
  const { unshallow, deepen, shallowSince, shallowExclude: not = [] } = options;
  const depth = unshallow ? FULL_DEPTH : Number(deepen ?? options.depth ?? 0);
  if (depth === 0 && shallowSince === undefined && not.length === 0) return undefined;

  return {
    depth: depth || undefined,
    relative: deepen !== undefined,
    since: shallowSince === undefined ? undefined : approximateDate(shallowSince),
    not,
  };
}

/** Downloads from one remote, and connects whenever it has to. */
export class Downloader implements AsyncDisposable {
  readonly url: ByteString;
  readonly #context: Context;
  readonly #remote: Remote;
  readonly #options: FetchOptions;
  readonly #filter: ByteString | undefined;
  #session: FetchSession | undefined;
  #refs: readonly RemoteRef[] = [];

  constructor(context: Context, remote: Remote, options: FetchOptions) {
    this.url = remote.urls[0] ?? die("There is no default remote; name one, or give a URL");
    this.#context = context;
    this.#remote = remote;
    this.#options = options;
    this.#filter = (options.filter ?? (remote.promisor && remote.filter)) || undefined;
  }

  /** The remote's refs that start with one of some prefixes. */
  async listRefs(prefixes: readonly ByteString[]): Promise<readonly RemoteRef[]> {
    const session = await this.#connect();
    if (prefixes.length > 0) this.#refs = await session.listRefs(prefixes);
    return this.#refs;
  }

  /**
   * Downloads the history of some tips as far as the options ask. Returns the tips that cannot be
   * used, because their history ends where ours is not allowed to.
   */
  download(tips: readonly ObjectId[]): Promise<Set<ObjectId>> {
    const boundary = boundaryOf(this.#options);
    const { refetch = false } = this.#options;
    const wants = boundary !== undefined || refetch ? tips : this.#incomplete(tips);
    return this.#receive(wants, { ...boundary, ...refetch && { noNegotiation: true } });
  }

  /** Like {@linkcode download}, but only adds what is missing, and keeps the history's depth. */
  complete(tips: readonly ObjectId[]): Promise<Set<ObjectId>> {
    return this.#receive(this.#incomplete(tips), {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.close();
  }

  async #connect(): Promise<FetchSession> {
    if (this.#session !== undefined) return this.#session;

    const { uploadPack, open, serverOption = [] } = this.#options;
    const version = protocolVersion(this.#context);
    const program = uploadPack ?? this.#remote.uploadPack;
    const transport = connect(this.#context, this.url, { program, open });
    try {
      this.#session = await FetchSession.open(transport, { version, serverOptions: serverOption });
      return this.#session;
    } catch (error) {
      await transport.close();
      throw error;
    }
  }

  #isConnected(tips: readonly ObjectId[]): boolean {
    const { repo, config } = this.#context;
    const promised = this.#filter !== undefined || hasPromisor(config);
    return tips.length === 0 || isConnected(repo, tips, { promised });
  }

  /** An interrupted fetch can leave a tip without its history, so being here is not enough. */
  #incomplete(tips: readonly ObjectId[]): readonly ObjectId[] {
    const present = new Set(tips.filter((id) => this.#context.repo.objects.hasLocally(id)));
    return this.#isConnected([...present]) ? tips.filter((id) => !present.has(id)) : tips;
  }

  async #receive(tips: readonly ObjectId[], extent: Partial<FetchRequest>): Promise<Set<ObjectId>> {
    const context = this.#context;
    const wants = [...new Set(tips)];
    const request = { ...this.#request(), ...extent, wants };
    if (wants.length === 0) return new Set();

    const session = await this.#connect();
    await refuseUnadvertised(session, wants);
    if (this.#filter !== undefined && !this.#remote.promisor) {
      registerPartialClone(context, this.#remote.name, this.#filter);
    }

    // Each request for objects gets a connection of its own, as protocols before version 2 need.
    this.#session = undefined;
    const messages = remoteMessages(context);
    let roots: readonly ObjectId[];
    try {
      const result = await session.fetch(context.repo, {
        ...request,
        remoteMessage: messages.write,
      });
      roots = result.offeredRoots;
    } catch (error) {
      await session.transport.close();
      throw error;
    } finally {
      messages.end();
    }
    await session.close();

    const cutOff = new Set(
      wants.filter((id) => roots.length > 0 && newShallowRoots(context.repo, [id], roots).length),
    );
    if (!this.#isConnected(wants.filter((id) => !cutOff.has(id)))) {
      refuse("protocol", `The history from ${anonymousUrl(this.url)} is incomplete`);
    }
    return cutOff;
  }

  /** The parts of a request that come from the options and the settings. */
  #request(): Omit<FetchRequest, "wants"> {
    const context = this.#context;
    const { config } = context;
    const options = this.#options;
    const unpackLimit = config.int("fetch.unpacklimit") ?? config.int("transfer.unpacklimit");
    const showsProgress = options.progress ??
      (!options.quiet && currentProcess().isTerminal("stderr"));

    return {
      filter: this.#filter,
      includeTags: options.tags ?? this.#remote.tagOption !== "--no-tags",
      haveTips: negotiationTips(context, options),
      negotiation: negotiationAlgorithm(context),
      remoteRefs: this.#refs,
      updateShallow: options.updateShallow === true,
      strict: config.bool("fetch.fsckobjects") ?? config.bool("transfer.fsckobjects", false),
      unpackLimit: options.keep ? 0 : unpackLimit ?? DEFAULT_UNPACK_LIMIT,
      quiet: !showsProgress,
      ...options.transfer,
    };
  }
}

/** Older protocols give only what they show, unless the server says otherwise. */
async function refuseUnadvertised(
  session: FetchSession,
  wants: readonly ObjectId[],
): Promise<void> {
  if (
    session.version === 2 || session.supports("allow-tip-sha1-in-want") ||
    session.supports("allow-reachable-sha1-in-want")
  ) return;

  const shown = new Set((await session.listRefs()).map((ref) => ref.id));
  const hidden = wants.find((id) => !shown.has(id));
  if (hidden !== undefined) {
    throw new Exit(
      1,
      `error: Cannot fetch ${hidden}: this server only sends what its refs point to\n`,
    );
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
  const tips = options.negotiationTip ?? [];
  if (tips.length === 0) return undefined;

  const meanings = tips.map((tip) => objectsCalled(context, tip));
  const meaningless = tips.filter((_, at) => meanings[at]!.length === 0);

  // Only a pattern may stand for nothing.
  const unknown = meaningless.find((tip) => !hasWildcard(tip));
  if (unknown !== undefined) die(`Cannot find an object named '${unknown}'`);
  const absent = meanings.flat().find((id) => !context.repo.objects.has(id));
  if (absent !== undefined) die(`Object ${absent} is missing from this repository`);

  for (const tip of meaningless) {
    context.warn(`No ref matches --negotiation-tip=${tip}, so it has no effect`);
  }
  return meanings.flat();
}

/** The objects that a revision or a pattern of refs stands for. */
function objectsCalled(context: Context, name: ByteString): ObjectId[] {
  return hasWildcard(name)
    ? parseRevs(context, [`--glob=${name}`]).include.map(({ id }) => id)
    : [context.tryRevision(name) ?? []].flat();
}

/** The setting `fetch.negotiationAlgorithm`. */
function negotiationAlgorithm(context: Context): NegotiationAlgorithm {
  const text = context.config.get("fetch.negotiationalgorithm")?.toLowerCase() ??
    (context.config.bool("feature.experimental", false) ? "skipping" : "default");
  if (text === "default" || text === "consecutive") return "consecutive";
  if (text === "skipping" || text === "noop") return text;
  return die(
    `fetch.negotiationAlgorithm must be consecutive, skipping, noop or default, not '${text}'`,
  );
}

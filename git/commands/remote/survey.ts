/** The refs that a remote has now, and what follows from them for this repository. */
import type { ByteString } from "../../_bytes.ts";
import { prettyRef } from "../../refs/refspec.ts";
import { FetchSession, type RemoteRef } from "../../transport/fetch_pack.ts";
import type { Remote } from "../../transport/remote.ts";
import { connect, protocolVersion } from "../../verbs/connect.ts";
import type { Context } from "../../verbs/context.ts";
import { staleRefs } from "../../verbs/fetching/ref_changes.ts";

/** The answer of a remote. */
export interface Survey {
  /** Its refs, by full name. */
  readonly refs: ReadonlyMap<ByteString, RemoteRef>;
  /** The short names of the branches that may be its default. */
  readonly defaults: readonly ByteString[];
  /** The local refs whose source is gone there. */
  readonly stale: readonly ByteString[];
}

async function listRefs(context: Context, remote: Remote): Promise<RemoteRef[]> {
  const transport = connect(context, remote.urls[0] ?? remote.name, { program: remote.uploadPack });
  const session = await FetchSession.open(transport, { version: protocolVersion(context) });
  try {
    return await session.listRefs();
  } finally {
    await session.close();
  }
}

/** Connects to a remote and lists its refs. */
export async function surveyRemote(context: Context, remote: Remote): Promise<Survey> {
  const listed = (await listRefs(context, remote)).filter(({ id }) => id !== undefined);
  const refs = new Map(listed.map((ref) => [ref.name, ref]));

  // If the server does not say where `HEAD` points, any branch at the same commit may be meant.
  const head = refs.get("HEAD");
  const defaults = listed
    .filter(({ name }) => name.startsWith("refs/heads/"))
    .filter(({ name, id }) => head?.symbolic ? name === head.symbolic : id === head?.id)
    .map(({ name }) => prettyRef(name));
  return { refs, defaults, stale: staleRefs(context, remote.fetch, new Set(refs.keys())) };
}

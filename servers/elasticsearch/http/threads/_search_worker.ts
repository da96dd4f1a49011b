/** The other side of `search_threads.ts`. It handles one request after the other, and only reads. */
import { RealFileSystem } from "../../../../_internal/disk/file_system.ts";
import { getOrInsert } from "../../../../_internal/get_or_insert.ts";
import { systemClock } from "../../../../_internal/time.ts";
import { parseExact, requireRoomForJson, stringifyExact } from "../../_exact_json.ts";
import { analyzerNames, type FlatSchema, Mapping } from "../../_mapping.ts";
import { loadAnalysis } from "../../analysis/analyzer.ts";
import { withoutSerbian } from "../../analysis/withdrawn.ts";
import type { View } from "../../query/context.ts";
import { SearchSnapshot } from "../../snapshot.ts";
import { Cache } from "../../storage/cache.ts";
import { LiveSegment } from "../../storage/live_segment.ts";
import { MemoryFile, PagedReader } from "../../storage/paged_file.ts";
import { Segment } from "../../storage/segment.ts";
import { toFailure } from "../_failure.ts";
import type { Json } from "../_reader.ts";
import { SearchPlan } from "../_search_plan.ts";
import { type ShardRequest, ShardSearch } from "../_shard_search.ts";
import type { IndexState, SegmentState, ThreadReply, ThreadRequest } from "./search_threads.ts";

interface OpenIndex {
  readonly cache: Cache;
  readonly segments: Map<number, Segment>;
  current?: { state: IndexState; view: View };
}

const thread = self as unknown as Pick<Worker, "onmessage" | "postMessage">;
const files = new RealFileSystem();
const indexes = new Map<string, OpenIndex>();

function openSegment({ name, source }: SegmentState, cache: Cache): Segment {
  const file = typeof source === "string" ? files.open(`${source}/${name}`) : new MemoryFile();
  try {
    if (file instanceof MemoryFile) file.append(source as Uint8Array);
    return new Segment(
      new PagedReader(name, file, cache, typeof source === "string" ? source : undefined),
    );
  } catch (error) {
    file.close();
    throw error;
  }
}

async function update(name: string, state: IndexState): Promise<void> {
  const { limits, schema } = state;
  const index = getOrInsert(
    indexes,
    name,
    () => ({ cache: new Cache(limits.cacheBytes), segments: new Map() }),
  );
  const segments = state.segments.map((one) => {
    const segment = getOrInsert(index.segments, one.id, () => openSegment(one, index.cache));
    return new LiveSegment(segment, one.deleted, one.deletedRoots);
  });
  for (const [id, segment] of index.segments) {
    if (!state.segments.some((one) => one.id === id) && index.segments.delete(id)) {
      segment.release();
    }
  }
  const flat = schema === undefined ? undefined : parseExact<FlatSchema>(schema);
  const mapping = flat
    ? new Mapping(
      flat,
      await loadAnalysis(withoutSerbian(flat.analysis), analyzerNames(flat.entries)),
    )
    : index.current!.view.mapping;
  index.current = { state, view: { segments, mapping, limits, clock: systemClock } };
}

function forget(name: string): void {
  for (const segment of indexes.get(name)?.segments.values() ?? []) segment.release();
  indexes.delete(name);
}

async function run(
  { state, view }: NonNullable<OpenIndex["current"]>,
  text: string,
): Promise<string> {
  using snapshot = new SearchSnapshot(view, () => {});
  try {
    const request = parseExact<Omit<ShardRequest, "plan"> & { plan: Json }>(text);
    const entry = { ...state, index: view.mapping };
    const search = new ShardSearch(entry, snapshot, {
      ...request,
      plan: new SearchPlan(request.plan),
    });
    const result = await search.run(undefined);
    requireRoomForJson(result);
    return stringifyExact(result);
  } catch (error) {
    return stringifyExact(toFailure(error).json);
  }
}

async function handle({ index, state, search }: ThreadRequest): Promise<void> {
  if (search === undefined) return forget(index);
  // A merge may have removed a file that the server still has open. The server then searches by itself.
  if (state) await update(index, state).catch(() => forget(index));
  const current = indexes.get(index)?.current;
  if (current === undefined) return thread.postMessage({ id: search.id } satisfies ThreadReply);
  const json = new TextEncoder().encode(await run(current, search.text));
  thread.postMessage({ id: search.id, json } satisfies ThreadReply);
}

let last = Promise.resolve();
thread.onmessage = ({ data }: MessageEvent<ThreadRequest>) => {
  last = last.then(() => handle(data));
};
thread.postMessage({ id: 0 } satisfies ThreadReply);

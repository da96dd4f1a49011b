/** A copy of a server in memory, as the requests that would make it. */
import type {
  SearchHandler,
  SearchIndex,
  SearchRequest,
  WriteOperation,
} from "../../../servers/elasticsearch/mod.ts";

/** The requests that make a copy of a server, each with the documents of the index that it creates. */
export type SearchData = {
  path: string;
  body: unknown;
  method?: string;
  index?: string;
  documents?: WriteOperation[];
}[];

const CLUSTER_SETTINGS = "_cluster/settings";
const PAGE_SIZE = 1_000;

async function call(handler: SearchHandler, path: string, body?: unknown, method = "PUT") {
  const init = body === undefined ? {} : { method, body: JSON.stringify(body) };
  const response = await handler(new Request(`http://localhost/${path}`, init));
  if (!response.ok) throw new Error(`Cannot copy /${path}: ${await response.text()}`);
  return await response.json();
}

async function documentsOf(index: SearchIndex, limit: number): Promise<WriteOperation[]> {
  index.refresh();
  using snapshot = index.snapshot();
  const documents: WriteOperation[] = [];
  for (let request: SearchRequest = { sort: [{ field: "_doc" }], limit, documents: "text" };;) {
    const { hits } = await snapshot.search(request);
    if (hits.length === 0) return documents;
    for (const { id, version, text } of hits) {
      documents.push({ type: "put", id, version, document: text! });
    }
    request = { ...request, after: hits.at(-1)!.cursor };
  }
}

/** Copies a server. */
export async function capture(handler: SearchHandler): Promise<SearchData> {
  const data: SearchData = [];
  const { metadata } = await call(handler, "_cluster/state/metadata?expand_wildcards=all");
  for (const [id, body] of Object.entries(metadata.stored_scripts)) {
    data.push({ path: `_scripts/${encodeURIComponent(id)}`, body: { script: body } });
  }
  for (const { id, config } of metadata.ingest.pipeline) {
    data.push({ path: `_ingest/pipeline/${encodeURIComponent(id)}`, body: config });
  }
  for (
    const [name, { policy }] of Object.entries<{ policy: object }>(
      metadata.index_lifecycle.policies,
    )
  ) {
    data.push({ path: `_ilm/policy/${encodeURIComponent(name)}`, body: { policy } });
  }
  for (
    const [name, { policy }] of Object.entries<{ policy: object }>(
      metadata.index_state_management.policies,
    )
  ) {
    data.push({ path: `_plugins/_ism/policies/${encodeURIComponent(name)}`, body: { policy } });
  }
  const streams = metadata.data_stream.data_stream;
  for (const [index, { state }] of Object.entries<{ state: string }>(metadata.indices)) {
    const path = encodeURIComponent(index);
    const { aliases, mappings, settings, data_stream: stream } = (await call(handler, path))[index];
    const { uuid: _1, creation_date: _2, provided_name: _3, version: _4, ...own } = settings.index;
    const limit = Math.min(PAGE_SIZE, own.max_result_window ?? PAGE_SIZE);
    const documents = await documentsOf(await handler.index(index), limit);
    const body = {
      aliases,
      mappings,
      settings: { index: own },
      data_stream: stream && streams[stream],
    };
    data.push({ path, body, index, documents });
    if (state === "close") data.push({ path: `${path}/_close`, body: {}, method: "POST" });
  }
  for (const [name, body] of Object.entries(metadata.data_stream.lifecycles)) {
    data.push({ path: `_data_stream/${encodeURIComponent(name)}/_lifecycle`, body });
  }
  // Templates come last, or they would apply to the indexes that are older than they are.
  for (const kind of ["component_template", "index_template"]) {
    for (const template of (await call(handler, `_${kind}`))[`${kind}s`]) {
      data.push({ path: `_${kind}/${encodeURIComponent(template.name)}`, body: template[kind] });
    }
  }
  for (const [name, body] of Object.entries(await call(handler, "_template"))) {
    data.push({ path: `_template/${encodeURIComponent(name)}`, body });
  }
  // So do the cluster's settings, which may forbid writes.
  const { persistent, transient } = await call(handler, `${CLUSTER_SETTINGS}?flat_settings`);
  if (Object.keys({ ...persistent, ...transient }).length > 0) {
    data.push({ path: CLUSTER_SETTINGS, body: { persistent, transient } });
  }
  return data;
}

/** Fills an empty server with a copy. Returns whether that has the cluster's settings. */
export async function replay(handler: SearchHandler, data: SearchData): Promise<boolean> {
  for (const { path, body, method, index: name, documents = [] } of data) {
    await call(handler, path, body, method);
    if (name === undefined) continue;
    const index = await handler.index(name);
    for (const result of await index.bulk(documents)) if (result instanceof Error) throw result;
    index.refresh();
  }
  return data.at(-1)?.path === CLUSTER_SETTINGS;
}

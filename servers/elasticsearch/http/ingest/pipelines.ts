/** Ingest pipelines: their endpoints, and their work on the documents of writes. */
import { stringifyExact } from "../../_exact_json.ts";
import { CHARACTER_BYTES, requireRoom } from "../../_room.ts";
import { asBoolean, fromJson, toJson } from "../../painless/values.ts";
import { type Context, type Endpoint, Reply } from "../_call.ts";
import type { Catalog } from "../_catalog.ts";
import { ACKNOWLEDGED } from "../_creation.ts";
import { Failure, illegal, toFailure } from "../_failure.ts";
import { IngestDocument } from "./_ingest_document.ts";
import { onValue, type Processor, PROCESSORS, template } from "./_processors.ts";
import { dictionary, isObject, type Json, own, parseObject, readAll, Reader } from "../_reader.ts";
import { type BoundScript, readScript } from "../fields/scripts.ts";
import { matchesAny } from "../_source.ts";
import { storedSource } from "../_stored_scripts.ts";

const ERROR = "parse_exception";
const MAX_PIPELINES = 100;
const compiled = new WeakMap<Json, Processor>();

function sequence(list: unknown[], catalog: Catalog): Processor {
  const steps = list.flatMap((json) => Object.entries(new Reader("processors", json, ERROR).json))
    .map(([type, body]) => readAll(type, body, (reader) => readProcessor(reader, catalog), ERROR));
  return (document) => {
    for (const step of steps) if (!document.isDropped) step(document);
  };
}

/** Adds the `on_failure` of a processor or a pipeline. */
function guarded(
  run: Processor,
  reader: Reader,
  catalog: Catalog,
  ignoresFailure = false,
): Processor {
  const handlers = reader.list("on_failure");
  const handle = ignoresFailure ? () => {} : handlers && sequence(handlers, catalog);
  return (document) => {
    try {
      run(document);
    } catch (error) {
      const failure = toFailure(error);
      // The innermost guard is that of the processor which has failed.
      failure.error.header ??= { processor_type: reader.owner, processor_tag: reader.json.tag };
      if (failure.status !== 400 || handle === undefined) throw failure;
      const { processor_type, processor_tag } = failure.error.header as Json;
      document.set("_ingest.on_failure_message", failure.message);
      document.set("_ingest.on_failure_processor_type", processor_type);
      document.set("_ingest.on_failure_processor_tag", processor_tag);
      handle(document);
    }
  };
}

function readForeach(reader: Reader, catalog: Catalog): Processor {
  const run = sequence([reader.object("processor") ?? reader.missing("processor")], catalog);
  return onValue(reader, (values, document, field) => {
    if (!Array.isArray(values)) throw illegal(`field [${field}] is not a list`);
    const outer = document.get("_ingest._value");
    const results = values.map((value) => {
      document.set("_ingest._value", value);
      run(document);
      return document.get("_ingest._value");
    });
    document.set("_ingest._value", outer);
    document.set(field, results);
  });
}

function readCall(reader: Reader, catalog: Catalog): Processor {
  const make = template(reader.string("name") ?? reader.missing("name"));
  const mayLack = reader.boolean("ignore_missing_pipeline");
  return (document) => {
    const name = `${make(document)}`;
    if (!mayLack || catalog.stored("pipeline", name)) runPipeline(name, document, catalog);
  };
}

function scriptOf(json: unknown, catalog: Catalog): BoundScript {
  if (!isObject(json) || json.id === undefined) return readScript(json, ["ctx"]);
  const { id, ...rest } = json;
  return (values) =>
    readScript({ ...rest, source: storedSource(catalog, `${id}`) }, ["ctx"])(values);
}

function readScriptProcessor(reader: Reader, catalog: Catalog): Processor {
  const json = Object.fromEntries(
    ["source", "id", "lang", "params"].map((name) => [name, reader.any(name)]),
  );
  const script = scriptOf(json, catalog);
  return (document) => {
    const ctx = fromJson(document.fields);
    script([ctx]);
    document.fields = toJson(ctx) as Json;
  };
}

function readProcessor(reader: Reader, catalog: Catalog): Processor {
  const read = own({
    ...PROCESSORS,
    foreach: readForeach,
    pipeline: readCall,
    script: readScriptProcessor,
  }, reader.owner);
  if (!read) throw new Failure(400, ERROR, `No processor type exists with name [${reader.owner}]`);
  reader.ignore("tag", "description");
  const run = read(reader, catalog);
  const condition = reader.any("if") === undefined
    ? undefined
    : scriptOf(reader.any("if"), catalog);
  const runIfDue: Processor = (document) => {
    if (!condition || asBoolean(condition([fromJson(document.fields)]))) run(document);
  };
  return guarded(runIfDue, reader, catalog, reader.boolean("ignore_failure"));
}

function readPipeline(json: unknown, catalog: Catalog): Processor {
  return readAll("pipeline", json, (reader) => {
    reader.ignore("description", "version", "_meta", "deprecated");
    return guarded(
      sequence(reader.array("processors") ?? reader.missing("processors"), catalog),
      reader,
      catalog,
    );
  }, ERROR);
}

function runPipeline(name: string, document: IngestDocument, catalog: Catalog): void {
  const json = catalog.stored("pipeline", name);
  if (!json) throw illegal(`pipeline with id [${name}] does not exist`);
  if (document.pipelines.includes(name) || ++document.runs > MAX_PIPELINES) {
    throw illegal(`Cycle detected for pipeline [${name}], or more than ${MAX_PIPELINES} pipelines`);
  }
  if (!compiled.has(json)) compiled.set(json, readPipeline(json, catalog));
  document.pipelines.push(name);
  try {
    compiled.get(json)!(document);
  } finally {
    document.pipelines.pop();
  }
}

/** Runs a pipeline, and returns the document and its place, unless it is dropped. */
export function ingest(
  name: string,
  given: { index: string; id: string; text: string },
  { catalog, clock }: Context,
): typeof given | undefined {
  requireRoom(2 * CHARACTER_BYTES * given.text.length);
  const document = new IngestDocument(parseObject(given.text), {
    _index: given.index,
    _id: given.id,
  }, clock.now());
  runPipeline(name, document, catalog);
  if (document.isDropped) return undefined;
  const { _index = given.index, _id = given.id } = document.fields;
  return { index: `${_index}`, id: `${_id}`, text: stringifyExact(document.source) };
}

export const putPipeline: Endpoint = async (call, { catalog, cluster }) => {
  const body = await call.json();
  readPipeline(body, catalog);
  await cluster.change({ type: "template", kind: "pipeline", name: call.path.id!, body });
  return ACKNOWLEDGED;
};

function matching(patterns: string, catalog: Catalog): [string, Json][] {
  return Object.entries(catalog.state.templates.pipeline ?? {}).filter(([name]) =>
    matchesAny(patterns.split(","), name)
  );
}

export const getPipelines: Endpoint = ({ path: { id = "*" } }, { catalog }) => {
  const found = matching(id, catalog);
  return Reply.of(dictionary(found), found.length > 0 ? 200 : 404);
};

export const deletePipelines: Endpoint = async ({ path: { id } }, { catalog, cluster }) => {
  const names = matching(id!, catalog).map(([name]) => name);
  if (names.length === 0 && id !== "*") {
    throw new Failure(404, "resource_not_found_exception", `pipeline [${id}] is missing`);
  }
  await cluster.change(
    ...names.map((name) => ({ type: "template", kind: "pipeline", name, body: null } as const)),
  );
  return ACKNOWLEDGED;
};

export const simulatePipeline: Endpoint = async (call, { catalog, clock }) => {
  const { id } = call.path;
  call.parameters.choice("verbose", "false");
  const { run, documents } = readAll("simulate", await call.json(), (body) => ({
    run: id === undefined
      ? readPipeline(body.object("pipeline") ?? body.missing("pipeline"), catalog)
      : (document: IngestDocument) => runPipeline(id, document, catalog),
    documents: (body.array("docs") ?? body.missing("docs")).map((json) =>
      readAll("docs", json, (doc) => {
        const metadata = {
          _index: doc.string("_index") ?? "_index",
          _id: doc.string("_id") ?? "_id",
        };
        return new IngestDocument(
          doc.object("_source") ?? doc.missing("_source"),
          metadata,
          clock.now(),
        );
      })
    ),
  }), ERROR);
  const docs = documents.map((document) => {
    try {
      run(document);
    } catch (error) {
      const cause = toFailure(error).error;
      return { error: { root_cause: [cause], ...cause } };
    }
    const { _index, _id, _ingest } = document.fields;
    const { timestamp } = (_ingest ?? {}) as Json;
    return document.isDropped
      ? null
      : { doc: { _index, _id, _source: document.source, _ingest: { timestamp } } };
  });
  return { docs };
};

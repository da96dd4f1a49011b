/** Lifecycle policies: Elasticsearch's ILM and OpenSearch's ISM. They are stored and shown, and never carried out. */
import type { Context, Endpoint } from "./_call.ts";
import { Reply } from "./_call.ts";
import type { Change } from "./_catalog.ts";
import { ACKNOWLEDGED } from "./_creation.ts";
import type { StoredKind } from "./data_folder.ts";
import { lifecycleOf, streamsOf } from "./_data_streams.ts";
import { Failure, illegal } from "./_failure.ts";
import { dictionary, type Json, readAll, Reader } from "./_reader.ts";
import { matchesAny } from "./_source.ts";

/** The actions that each phase of ILM allows. */
const PHASES: Readonly<Record<string, readonly string[]>> = {
  hot: [
    "set_priority",
    "unfollow",
    "rollover",
    "readonly",
    "downsample",
    "shrink",
    "forcemerge",
    "searchable_snapshot",
  ],
  warm: [
    "set_priority",
    "unfollow",
    "readonly",
    "downsample",
    "allocate",
    "migrate",
    "shrink",
    "forcemerge",
  ],
  cold: [
    "set_priority",
    "unfollow",
    "readonly",
    "downsample",
    "allocate",
    "migrate",
    "freeze",
    "searchable_snapshot",
  ],
  frozen: ["unfollow", "searchable_snapshot"],
  delete: ["wait_for_snapshot", "delete"],
};
const POLICY_SETTING = "lifecycle.name";

function store(
  kind: StoredKind,
  name: string,
  body: Json | null,
  { cluster }: Context,
): Promise<void> {
  return cluster.change({ type: "template", kind, name, body });
}

function readPhases(reader: Reader): Json {
  const phases = Object.entries(PHASES).map(([name, allowed]) => [
    name,
    reader.inner(name, (phase) => {
      phase.duration("min_age");
      const actions = phase.object("actions") ?? {};
      const wrong = Object.keys(actions).find((action) => !allowed.includes(action));
      if (wrong !== undefined) {
        throw illegal(`invalid action [${wrong}] defined in phase [${name}]`);
      }
      return { min_age: phase.string("min_age") ?? "0ms", actions };
    }),
  ]);
  return Object.fromEntries(phases);
}

function requirePolicy(name: string, { catalog }: Context): Json {
  const policy = catalog.stored("ilm_policy", name);
  if (policy) return policy;
  throw new Failure(404, "resource_not_found_exception", `Lifecycle policy not found: ${name}`);
}

function usersOf(name: string, { catalog }: Context) {
  const indices = catalog.names().filter((index) =>
    catalog.info(index).settings[POLICY_SETTING] === name
  );
  const streams = indices.flatMap((index) => catalog.info(index).stream?.name ?? []);
  return { indices, data_streams: [...new Set(streams)] };
}

export const putPolicy: Endpoint = async (call, context) => {
  const policy = readAll(
    "put_lifecycle_request",
    await call.json(),
    (body) =>
      body.inner("policy", (reader) => ({
        phases: reader.inner("phases", readPhases) ?? reader.missing("phases"),
        _meta: reader.object("_meta"),
        deprecated: reader.boolean("deprecated"),
      })) ?? body.missing("policy"),
    "x_content_parse_exception",
  );
  const name = call.path.name!;
  const version = Number(context.catalog.stored("ilm_policy", name)?.version ?? 0) + 1;
  const modified_date = new Date(context.clock.now()).toISOString();
  await store("ilm_policy", name, { version, modified_date, policy }, context);
  return ACKNOWLEDGED;
};

export const getPolicies: Endpoint = ({ path }, context) => {
  const patterns = (path.name ?? "*").split(",");
  for (const name of patterns) if (!name.includes("*")) requirePolicy(name, context);
  return dictionary(
    Object.entries(context.catalog.state.templates.ilm_policy ?? {})
      .filter(([name]) => matchesAny(patterns, name))
      .map(([name, stored]) => [name, { ...stored, in_use_by: usersOf(name, context) }]),
  );
};

export const deletePolicy: Endpoint = async ({ path }, context) => {
  const name = path.name!;
  requirePolicy(name, context);
  const { indices } = usersOf(name, context);
  if (indices.length > 0) {
    throw illegal(
      `Cannot delete policy [${name}]. It is in use by one or more indices: [${
        indices.join(", ")
      }]`,
    );
  }
  await store("ilm_policy", name, null, context);
  return ACKNOWLEDGED;
};

/** An index never leaves the phase in which it starts. */
export const explainPolicies: Endpoint = (call, { catalog }) => {
  const onlyManaged = call.parameters.boolean("only_managed");
  const indices = call.indexes().map((index): [string, Json] => {
    const { settings: { [POLICY_SETTING]: policy }, createdAtMs } = catalog.info(index);
    const place = { phase: "new", action: "complete", step: "complete" };
    const managed = policy && { policy, index_creation_date_millis: createdAtMs, ...place };
    return [index, { index, managed: Boolean(policy), ...managed as Json }];
  });
  const shown = indices.filter(([, { managed }]) => managed || !onlyManaged);
  return { indices: dictionary(call.parameters.boolean("only_errors") ? [] : shown) };
};

export const removePolicies: Endpoint = async (call, { cluster }) => {
  const settings = { [POLICY_SETTING]: null, "lifecycle.rollover_alias": null };
  await cluster.change(
    ...call.indexes().map((name): Change => ({ type: "settings", name, settings })),
  );
  return { has_failures: false, failed_indexes: [] };
};

export const policyStatus: Endpoint = () => ({ operation_mode: "STOPPED" });

export const putStreamLifecycle: Endpoint = async (call, context) => {
  const json = await call.json();
  readAll("lifecycle", json, (reader) => {
    reader.duration("data_retention");
    reader.boolean("enabled");
    reader.ignore("downsampling");
  });
  for (const name of streamsOf(call, context)) await store("stream_lifecycle", name, json, context);
  return ACKNOWLEDGED;
};

export const getStreamLifecycles: Endpoint = (call, context) => ({
  data_streams: streamsOf(call, context).map((name) => ({
    name,
    lifecycle: lifecycleOf(name, context),
  })),
});

function requireIsmPolicy(name: string, { catalog }: Context): Json {
  const stored = catalog.stored("ism_policy", name);
  if (stored) return stored;
  throw new Failure(404, "status_exception", "Policy not found");
}

/** A policy is replaced only by a request that names its sequence number. */
export const putIsmPolicy: Endpoint = async (call, context) => {
  const name = call.path.name!;
  const given = new Reader("policy", (await call.json()).policy, "illegal_argument_exception");
  const states = (given.array("states") ?? given.missing("states")).map((state) =>
    new Reader("states", state).string("name")
  );
  const first = given.string("default_state") ?? given.missing("default_state");
  if (!states.includes(first)) throw illegal("Policy must have a valid default state");

  const before = context.catalog.stored("ism_policy", name);
  if (call.parameters.integer("if_seq_no") !== before?._seq_no) {
    throw new Failure(409, "version_conflict_engine_exception", `[${name}]: version conflict`);
  }
  const version = Number(before?._version ?? 0) + 1;
  const policy = { policy_id: name, last_updated_time: context.clock.now(), ...given.json };
  const head = { _id: name, _version: version, _seq_no: version - 1, _primary_term: 1 };
  await store("ism_policy", name, { ...head, policy }, context);
  return Reply.of({ ...head, policy: { policy } }, before ? 200 : 201);
};

export const getIsmPolicies: Endpoint = ({ path }, context) => {
  if (path.name !== undefined) return requireIsmPolicy(path.name, context);
  const policies = Object.values(context.catalog.state.templates.ism_policy ?? {});
  return { policies, total_policies: policies.length };
};

export const deleteIsmPolicy: Endpoint = async ({ path }, context) => {
  const { _id, _version } = requireIsmPolicy(path.name!, context);
  await store("ism_policy", path.name!, null, context);
  return { _id, _version: Number(_version) + 1, result: "deleted" };
};

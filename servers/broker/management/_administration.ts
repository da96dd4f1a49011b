/** The routes of virtual hosts, users, permissions, policies, and all definitions at once. */
import { type Definition, keyOf, type Sections, type Setting } from "../amqp/definitions.ts";
import { type Item, readDefinitions, readSetting } from "../amqp/definitions_file.ts";
import { EVERYTHING, setting } from "../amqp/settings.ts";
import { badRequest, type Call, checked, notAuthorized, type Routes, type Tag } from "./_call.ts";
import { clusterNameOf, hostsOf, queueItem, totalsOf } from "./_monitoring.ts";
import { bindingItem, exchangeItem } from "./_resources.ts";

type Section = keyof Sections;

function itemOf({ section, vhost, name, value }: Setting): Item {
  if (section === "permissions") return { user: name, vhost, ...value };
  if (section === "users") return { name, ...value, limits: {} };
  return section.endsWith("policies") ? { vhost, name, ...value } : { name, ...value };
}

/** Lists the items of a section that the request's virtual host and name select. */
function list({ core, sees, params }: Call, section: Section): Item[] {
  const rank = ({ value }: Setting) => "priority" in value ? value.priority : 0;
  return core.topology.settings.all(section)
    .filter(({ vhost, name }) => (vhost === "" || sees(vhost)) && name === (params.name ?? name))
    .sort((a, b) =>
      a.vhost.localeCompare(b.vhost) || rank(a) - rank(b) || a.name.localeCompare(b.name)
    ).map(itemOf);
}

async function put(call: Call, section: Section, body = call.body): Promise<201 | 204> {
  const { core: { catalog, topology: { settings } }, params: { name, vhost = "" } } = call;
  const old = settings.get(section, section === "vhosts" ? name! : vhost, name!);
  if (section === "users" && settings.given.users.has(name!)) {
    throw badRequest(`the user ${name} comes from the broker's options, and is changed there`);
  }
  if (section === "permissions" && !settings.get("users", "", name!)) {
    throw badRequest("vhost_or_user_not_found");
  }
  if (section === "users" && body.tags === undefined) throw badRequest('"tags" is missing');
  // A user keeps the password that a request leaves out.
  const kept = section === "users" ? old?.value : {};
  const item = { ...kept, ...body, name, user: name };
  await catalog.change({
    verb: "set",
    definition: checked(() => readSetting(section, item, vhost)),
  });
  return old ? 204 : 201;
}

async function remove({ core, params }: Call, section: Section): Promise<204 | undefined> {
  const { catalog, topology: { settings } } = core;
  const { name = "", vhost = section === "vhosts" ? name : "" } = params;
  const definition = settings.get(section, vhost, name);
  if (definition === undefined) return undefined;
  const isUser = section === "users" || section === "permissions";
  const isDefault = (isUser || section === "vhosts") &&
    settings.isDefault(isUser ? "users" : "vhosts", name);
  const isGuest = section === "users" && !settings.given.users.has(name);
  if (isDefault && !isGuest) throw badRequest(`${name} comes from the broker's options`);
  await catalog.change({ verb: "unset", definition });
  if (!isDefault) return 204;
  const value = { password_hash: "", hashing_algorithm: "", tags: [], isDeleted: true as const };
  await catalog.change({ verb: "set", definition: setting("users", "", name, value) });
  return 204;
}

function listRoute(tag: Tag, section: Section): Routes[string] {
  return [tag, { GET: (call) => list(call, section) }];
}

function itemRoute(tag: Tag, section: Section): Routes[string] {
  return [tag, {
    GET: (call) => list(call, section)[0],
    PUT: (call) => put(call, section),
    DELETE: (call) => remove(call, section),
  }];
}

/** A feature that the broker lacks has no items, and takes none. */
function lacking(feature: string, ...paths: string[]): Routes {
  const refuse = () => Promise.reject(badRequest(`${feature} are not supported`));
  const methods = { GET: () => [], PUT: refuse, DELETE: () => undefined };
  return Object.fromEntries(paths.map((path) => [path, ["management", methods]]));
}

function describeHosts(call: Call): Promise<Item[]> {
  const all = { ...call, sees: (vhost: string) => call.has("monitoring") || call.sees(vhost) };
  return Promise.all(
    list(all, "vhosts").map(async (item) => {
      const host = call.core.topology.host(item.name as string);
      return { ...item, tracing: false, ...(await totalsOf(call, host, [host])).messages };
    }),
  );
}

function exportDefinitions(call: Call): object {
  const { core: { topology }, params: { vhost } } = call;
  const hosts = hostsOf(call);
  const isShared = (one: Definition | undefined) => one?.kind !== "queue" || one.owner === "";
  const declared = [...topology.definitions.values()].filter((one) => call.sees(one.vhost));
  const own = {
    parameters: list(call, "operator_policies").map(({ vhost, name, ...value }) => (
      { vhost, name, component: "operator_policy", value }
    )),
    policies: list(call, "policies"),
    queues: hosts.flatMap(({ queues }) => [...queues.values()].filter(isShared).map(queueItem)),
    exchanges: declared.filter((one) => one.kind === "exchange").map(exchangeItem),
    bindings: declared.filter((one) => one.kind === "binding").filter(({ vhost, ...one }) =>
      isShared(
        topology.definitions.get(
          keyOf({ kind: one.target, vhost, name: one.destination } as Definition),
        ),
      )
    ).map(bindingItem),
  };
  const versions = {
    rabbit_version: call.core.version.text,
    rabbitmq_version: call.core.version.text,
  };
  if (vhost !== undefined) {
    const unplaced = Object.entries(own)
      .map(([section, items]) => [section, items.map((item) => ({ ...item, vhost: undefined }))]);
    return { ...versions, ...Object.fromEntries(unplaced) };
  }
  return {
    ...versions,
    users: list(call, "users"),
    vhosts: list(call, "vhosts").map(({ name, ...metadata }) => ({ name, metadata })),
    permissions: list(call, "permissions"),
    topic_permissions: [],
    global_parameters: list(call, "global_parameters"),
    ...own,
  };
}

async function importDefinitions({ core, body, params: { vhost } }: Call): Promise<204> {
  const { settings, definitions: existing } = core.topology;
  const { parameters, policies, exchanges, queues, bindings } = body;
  const file = vhost === undefined ? body : { parameters, policies, exchanges, queues, bindings };
  await core.load(readDefinitions(file, { limits: core.limits, settings, existing, vhost }));
  return 204;
}

function asAdministrator<Result>(run: (call: Call) => Result): (call: Call) => Result {
  return (call) => {
    if (call.has("administrator")) return run(call);
    throw notAuthorized("Not administrator user");
  };
}

export const ADMINISTRATION: Routes = {
  vhosts: ["management", { GET: describeHosts }],
  "vhosts/:name": ["administrator", {
    GET: async (call) => (await describeHosts(call))[0],
    async PUT(call) {
      const { user, params: { name } } = call;
      const status = await put(call, "vhosts");
      const isGranted = user === undefined || call.core.topology.settings.isDefault("users", user);
      if (status === 204 || isGranted) return status;
      await put({ ...call, params: { vhost: name, name: user } }, "permissions", EVERYTHING);
      return status;
    },
    DELETE: (call) => remove(call, "vhosts"),
  }],
  users: listRoute("administrator", "users"),
  "users/:name": itemRoute("administrator", "users"),
  whoami: ["management", {
    GET: ({ core, user: name }) => (
      { name, tags: core.topology.settings.get("users", "", name ?? "")?.value.tags ?? [] }
    ),
  }],
  permissions: listRoute("administrator", "permissions"),
  "vhosts/:vhost/permissions": listRoute("administrator", "permissions"),
  "users/:name/permissions": listRoute("administrator", "permissions"),
  "permissions/:vhost/:name": itemRoute("administrator", "permissions"),
  "policies/*": listRoute("management", "policies"),
  "policies/:vhost/:name": itemRoute("policymaker", "policies"),
  "operator-policies/*": listRoute("management", "operator_policies"),
  "operator-policies/:vhost/:name": itemRoute("administrator", "operator_policies"),
  "global-parameters": listRoute("policymaker", "global_parameters"),
  "global-parameters/:name": itemRoute("policymaker", "global_parameters"),
  "cluster-name": ["management", {
    GET: (call) => ({ name: clusterNameOf(call) }),
    PUT: asAdministrator(async (call) => {
      const parameter = { ...call, params: { name: "cluster_name" } };
      await put(parameter, "global_parameters", { value: call.body.name });
      return 204 as const;
    }),
  }],
  "definitions/*": ["administrator", { GET: exportDefinitions, POST: importDefinitions }],
  ...lacking("feature flags", "feature-flags"),
  ...lacking(
    "shovels, federation and other parameters",
    "parameters",
    "parameters/:component/*",
    "parameters/:component/:vhost/:name",
  ),
  ...lacking("limits", "vhost-limits/*", "vhost-limits/:vhost/:name"),
  ...lacking("limits", "user-limits", "user-limits/:user", "user-limits/:user/:name"),
  ...lacking(
    "topic permissions",
    "topic-permissions",
    "topic-permissions/:vhost/:name",
    "users/:name/topic-permissions",
    "vhosts/:vhost/topic-permissions",
  ),
};

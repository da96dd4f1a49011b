/** `mc admin`, for users, their access keys, groups and policies. Scripts search its labels. */
import { randomBytes } from "node:crypto";
import {
  ADMIN_SEGMENT,
  type AdminChange,
  type AdminRequest,
  type AdminResults,
} from "../../../servers/s3/internal.ts";
import { Failure } from "../errors.ts";
import { readInput } from "./_mc_settings.ts";
import { type McContext, report } from "./_output.ts";
import { Remote } from "./_remote.ts";

/** Each becomes two hexadecimal digits. */
const ACCESS_KEY_BYTES = 10;
const SECRET_KEY_BYTES = 20;

type Command = (context: McContext) => Promise<void>;
type Change = NonNullable<AdminRequest["change"]>;

function send(
  { process, operands }: McContext,
  action: AdminChange | keyof AdminResults,
  request?: AdminRequest,
): Promise<string> {
  const body = request === undefined ? "" : JSON.stringify(request);
  return Remote.require(process, operands[0]!).at(action, ADMIN_SEGMENT).send("POST", { body });
}

async function query<Action extends keyof AdminResults>(
  context: McContext,
  action: Action,
): Promise<AdminResults[Action]> {
  return JSON.parse(await send(context, action));
}

/** Returns all records for `ls`, and for `info` the one that the call names. */
function select<Item extends { name: string }>(
  { command, operands }: McContext,
  items: Item[],
): Item[] {
  if (command.endsWith(" ls")) {
    return items.toSorted((left, right) => left.name < right.name ? -1 : 1);
  }

  const item = items.find(({ name }) => name === operands[1]);
  if (item === undefined) throw new Failure(`${operands[1]} does not exist`);
  return [item];
}

function labelled(values: Record<string, string>): string {
  return Object.entries(values).map(([label, value]) => `${label}: ${value}`).join("\n");
}

/** Returns a command whose operands are the alias, a name, and perhaps further names. */
function changing(action: AdminChange, done: string, change?: Change): Command {
  return async (context) => {
    const [, name = "", ...names] = context.operands;
    await send(context, action, { name, names, ...change && { change } });
    await report(context, `${done} ${name}.`);
  };
}

async function addUser(context: McContext): Promise<void> {
  const { operands, process } = context;
  const ask = async () => (await process.stdin.readLine())?.trim() ?? "";
  const [, name = await ask(), secretKey = await ask(), ...names] = operands;

  await send(context, "CreateUser", { name, secretKey });
  if (names.length > 0) await send(context, "AttachUserOrGroupPolicy", { name, names });
  await report(context, `Saved the user ${name}.`, { accessKey: name });
}

async function showUsers(context: McContext): Promise<void> {
  const groups = await query(context, "ListGroups");
  for (const { name, isDisabled, policies } of select(context, await query(context, "ListUsers"))) {
    const userStatus = isDisabled ? "disabled" : "enabled";
    const policyName = policies.join();
    const memberOf = groups.filter(({ members }) => members.includes(name)).map(({ name }) => name);
    const text = context.command === "admin user ls"
      ? `${userStatus.padEnd(9)}  ${name.padEnd(20)}  ${policyName}`
      : labelled({
        AccessKey: name,
        Status: userStatus,
        PolicyName: policyName,
        MemberOf: `[${memberOf.join(" ")}]`,
      });
    await report(context, text, {
      accessKey: name,
      policyName: policyName || undefined,
      userStatus,
    });
  }
}

async function showGroups(context: McContext): Promise<void> {
  for (const { name, members, policies } of select(context, await query(context, "ListGroups"))) {
    const groupPolicy = policies.join();
    const text = labelled({
      Group: name,
      Status: "enabled",
      Policy: groupPolicy,
      Members: members.join(),
    });
    await report(context, context.command === "admin group ls" ? name : text, {
      groupName: name,
      members,
      groupPolicy,
    });
  }
}

async function policyOption(context: McContext): Promise<string | undefined> {
  const path = context.options.get("policy");
  return path ? await readInput(context, path) : undefined;
}

async function createKey(context: McContext): Promise<void> {
  const { operands: [, parent], options } = context;
  const name = options.get("access-key") ||
    randomBytes(ACCESS_KEY_BYTES).toString("hex").toUpperCase();
  const secretKey = options.get("secret-key") || randomBytes(SECRET_KEY_BYTES).toString("hex");

  await send(context, "CreateServiceAccount", {
    name,
    secretKey,
    parent,
    policy: await policyOption(context),
  });
  await report(context, labelled({ "Access Key": name, "Secret Key": secretKey }), {
    accessKey: name,
    secretKey,
  });
}

async function editKey(context: McContext): Promise<void> {
  const { operands: [, name = ""], options } = context;
  const policy = await policyOption(context);
  await send(context, "UpdateServiceAccount", {
    name,
    secretKey: options.get("secret-key"),
    policy,
  });
  await report(context, `Saved the access key ${name}.`);
}

async function showKeys(context: McContext): Promise<void> {
  const isList = context.command === "admin accesskey ls";
  for (
    const { name, parent, isDisabled } of select(
      context,
      await query(context, "ListServiceAccounts"),
    )
  ) {
    if (isList && parent !== (context.operands[1] ?? parent)) continue;
    const accountStatus = isDisabled ? "off" : "on";
    const text = isList
      ? name
      : labelled({ AccessKey: name, ParentUser: parent, Status: accountStatus });
    await report(context, text, { accessKey: name, parentUser: parent, accountStatus });
  }
}

async function createPolicy(context: McContext): Promise<void> {
  const [, name = "", path = ""] = context.operands;
  await send(context, "CreatePolicy", { name, policy: await readInput(context, path) });
  await report(context, `Saved the policy ${name}.`, { policy: name });
}

async function showPolicies(context: McContext): Promise<void> {
  for (const { name, policy } of select(context, await query(context, "ListUserPolicies"))) {
    const policyInfo = context.command === "admin policy info"
      ? { PolicyName: name, Policy: JSON.parse(policy) }
      : undefined;
    await report(context, policyInfo ? JSON.stringify(policyInfo) : name, {
      policy: name,
      policyInfo,
    });
  }
}

/** Returns a command that changes the policies of `--user NAME`, or in older versions of `user=NAME`. */
function attaching(change: Change): Command {
  return async (context) => {
    const { command, operands: [, ...policies], options } = context;
    const given = command.endsWith("tach") ? options.given : [policies.pop()!.split(/=(.*)/)];
    const holders = given.filter(([kind]) => kind === "user" || kind === "group");
    if (holders.length !== 1) throw new Failure(`${command} needs one user or one group`);

    const [holder, name] = holders[0] as ["user" | "group", string];
    const names = policies.flatMap((list) => list.split(","));
    await send(context, "AttachUserOrGroupPolicy", { name, names, holder, change });
    await report(context, `Saved the policies of ${name}.`, { [holder]: name });
  };
}

async function showHolders(context: McContext): Promise<void> {
  const { options } = context;
  const isFiltered = ["user", "group", "policy"].some((name) => options.has(name));
  const kinds = [["User", "ListUsers"], ["Group", "ListGroups"]] as const;

  for (const [label, action] of kinds) {
    const kind = label.toLowerCase();
    for (const { name, policies: all } of await query(context, action)) {
      const isNamed = !isFiltered || options.all(kind).includes(name);
      const policies = all.filter((policy) => isNamed || options.all("policy").includes(policy));
      if (policies.length === 0) continue;
      await report(context, [`${label}: ${name}`, ...policies].join("\n  "), {
        [kind]: name,
        policies,
      });
    }
  }
}

export const ADMIN_COMMANDS = {
  async "admin info"(context) {
    const info = await query(context, "ServerInfo");
    await report(context, labelled({ Status: info.mode, Buckets: String(info.buckets.count) }), {
      info,
    });
  },
  "admin accesskey create": createKey,
  "admin accesskey disable": changing("UpdateServiceAccount", "Disabled", "disable"),
  "admin accesskey edit": editKey,
  "admin accesskey enable": changing("UpdateServiceAccount", "Enabled", "enable"),
  "admin accesskey info": showKeys,
  "admin accesskey ls": showKeys,
  "admin accesskey rm": changing("RemoveServiceAccount", "Removed the access key"),
  "admin group add": changing("AddUserToGroup", "Changed the group"),
  "admin group info": showGroups,
  "admin group ls": showGroups,
  "admin group rm": changing("RemoveUserFromGroup", "Changed the group"),
  "admin policy attach": attaching("attach"),
  "admin policy create": createPolicy,
  "admin policy detach": attaching("detach"),
  "admin policy entities": showHolders,
  "admin policy info": showPolicies,
  "admin policy ls": showPolicies,
  "admin policy rm": changing("DeletePolicy", "Removed the policy"),
  "admin policy set": attaching("replace"),
  "admin policy unset": attaching("detach"),
  "admin policy update": attaching("attach"),
  "admin user add": addUser,
  "admin user disable": changing("DisableUser", "Disabled"),
  "admin user enable": changing("EnableUser", "Enabled"),
  "admin user info": showUsers,
  "admin user ls": showUsers,
  "admin user rm": changing("DeleteUser", "Removed the user"),
} satisfies Record<string, Command>;

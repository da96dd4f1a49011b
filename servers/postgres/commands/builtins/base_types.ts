// CREATE TYPE for a base type whose functions are those of a built-in type under other names.
import {
  type CatalogObject,
  inputsOf,
  isRoutine,
  isType,
  type Routine,
} from "../../catalog/objects.ts";
import { type TypeFunction, typeFunction } from "../../executor/native_routines.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import { type Name, nameText, type Of } from "../../syntax/ast.ts";
import type { Definition } from "../../syntax/statement_ast.ts";
import { invalidParameter } from "../../types/errors.ts";
import * as t from "../../types/mod.ts";
import { saveObject } from "../catalog_changes.ts";
import type { CommandContext } from "../context.ts";
import { isOn } from "../../state/settings.ts";

const ROLES = ["input", "output", "receive", "send"] as const;
/** These describe the stored form, which is that of the built-in type. */
const LAYOUT = ["internallength", "passedbyvalue", "alignment", "storage", "like"];

function invalid(message: string): SqlError {
  return new SqlError("42P17", message);
}

function findFunction(
  { names, version }: CommandContext,
  role: TypeFunction["role"],
  name: Name,
  type: { oid: number; name: string },
): { routine: Routine; like: t.Type } {
  const isReader = role === "input" || role === "receive";
  const argument =
    { input: "cstring", receive: "internal", output: type.name, send: type.name }[role];
  const routine = names.lookUp(name, isRoutine).find((one) => {
    const [first] = inputsOf(one);
    return first && names.catalog.type(first.type).name === argument;
  });
  if (!routine) {
    throw new SqlError("42883", `function ${nameText(name)}(${argument}) does not exist`);
  }

  const result = isReader ? type : role === "send" ? t.bytea : t.cstring;
  if (routine.returns !== result.oid) {
    throw invalid(`type ${role} function ${nameText(name)} must return type ${result.name}`);
  }
  const builtin = typeFunction(routine, version);
  if (builtin?.role !== role) throw unsupported(`function ${nameText(name)} for a base type`);
  return { routine, like: builtin.type };
}

/** A base type as far as its attributes have been read. */
interface Draft {
  category: string;
  isPreferred: boolean;
  functions: Partial<Record<TypeFunction["role"], number>>;
  /** The built-in types that the functions belong to. */
  models: Set<number>;
}

/** The effects of the attributes that name no function. */
const ATTRIBUTES = new Map<string, (value: string, draft: Draft) => void>([
  ["category", (value, draft) => {
    if (!/^[ -~]/.test(value)) {
      throw invalidParameter(`invalid type category "${value}": must be simple ASCII`);
    }
    draft.category = value[0]!;
  }],
  ["collatable", (value) => {
    if (isOn(value, "collatable")) throw unsupported("a collatable base type");
  }],
  ["delimiter", (value) => {
    if (value !== ",") throw unsupported("a delimiter other than a comma");
  }],
  ["preferred", (value, draft) => {
    draft.isPreferred = isOn(value, "preferred");
  }],
]);

function findShell({ names }: CommandContext, name: Name): Of<CatalogObject, "enum"> {
  const schema = name.schema ?? names.catalog.find(names.explicitPath[0] ?? 0)?.name;
  const [found] = names.lookUp({ ...name, schema }, isType);
  if (found?.kind === "enum" && found.isShell) return found;
  if (found) throw new SqlError("42710", `type "${name.name}" already exists`);
  throw new SqlError("42710", `type "${name.name}" does not exist`, {
    hint: "Create it first without attributes, then its functions.",
  });
}

/** Applies the attributes as they are written, and then asks whether they make a whole type. */
export function createBaseType(
  backend: CommandContext,
  { name, attributes }: Of<Definition, "createBaseType">,
): void {
  backend.names.rights.requireSuperuser("create a base type");
  const { labels: _, isShell: __, ...place } = findShell(backend, name);

  const draft: Draft = { category: "U", isPreferred: false, functions: {}, models: new Set() };
  for (const [attribute, value] of Object.entries(attributes)) {
    const role = ROLES.find((role) => role === attribute);
    if (role) {
      const { routine, like } = findFunction(backend, role, value!, place);
      draft.functions[role] = routine.oid;
      draft.models.add(like.oid);
    } else if (ATTRIBUTES.has(attribute)) ATTRIBUTES.get(attribute)!(value!.name, draft);
    else if (!LAYOUT.includes(attribute)) throw unsupported(`type attribute "${attribute}"`);
  }

  const { models: [like, rival], functions: { input, output, receive, send }, ...traits } = draft;
  if (rival) throw unsupported("a base type with the functions of several types");
  if (!input || !output) {
    throw invalid(`type ${input ? "output" : "input"} function must be specified`);
  }
  saveObject(backend, {
    ...place,
    ...traits,
    kind: "base type",
    like: like!,
    functions: { input, output, receive, send },
  });
}

// CREATE TYPE for a base type whose functions are those of a built-in type under other names.
import { inputsOf, isRoutine, isType, type Routine } from "../../catalog/objects.ts";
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
const KNOWN = [...ROLES, ...LAYOUT, "category", "preferred", "delimiter", "collatable"];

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

export function createBaseType(
  backend: CommandContext,
  { name, attributes }: Of<Definition, "createBaseType">,
): void {
  const { names } = backend;
  names.rights.requireSuperuser("create a base type");
  const schema = name.schema ?? names.catalog.find(names.explicitPath[0] ?? 0)?.name;
  const [shell] = names.lookUp({ ...name, schema }, isType);
  if (shell?.kind !== "enum" || !shell.isShell) {
    throw new SqlError(
      "42710",
      `type "${name.name}" ${shell ? "already exists" : "does not exist"}`,
      {
        hint: shell ? undefined : "Create it first without attributes, then its functions.",
      },
    );
  }

  const { category, preferred, delimiter, collatable } = attributes;
  const unknown = Object.keys(attributes).find((one) => !KNOWN.includes(one));
  if (unknown) throw unsupported(`type attribute "${unknown}"`);
  if (delimiter && delimiter.name !== ",") throw unsupported("a delimiter other than a comma");
  if (collatable && isOn(collatable.name, "collatable")) {
    throw unsupported("a collatable base type");
  }
  if (category && !/^[ -~]/.test(category.name)) {
    throw invalidParameter(`invalid type category "${category.name}": must be simple ASCII`);
  }

  const [input, output, receive, send] = ROLES.map((role) => {
    const given = attributes[role];
    if (given) return findFunction(backend, role, given, shell);
    if (role === "input" || role === "output") {
      throw invalid(`type ${role} function must be specified`);
    }
  });
  if ([output, receive, send].some((one) => one && one.like !== input!.like)) {
    throw unsupported("a base type with the functions of several types");
  }

  const { labels: _, isShell: __, ...place } = shell;
  saveObject(backend, {
    ...place,
    kind: "base type",
    like: input!.like.oid,
    functions: {
      input: input!.routine.oid,
      output: output!.routine.oid,
      receive: receive?.routine.oid,
      send: send?.routine.oid,
    },
    category: category?.name[0] ?? "U",
    isPreferred: preferred !== undefined && isOn(preferred.name, "preferred"),
  });
}

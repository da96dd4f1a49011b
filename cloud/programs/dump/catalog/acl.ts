/** Access control lists as sets of rights, and the changes that lead from one list to another. */
import { unquote } from "../../../../orm/internal.ts";
import type { Acl, GrantKind } from "./objects.ts";
import { groupBy } from "./source.ts";

/** The letter of each privilege in an `aclitem`. */
const LETTERS = {
  CONNECT: "c",
  CREATE: "C",
  DELETE: "d",
  EXECUTE: "X",
  INSERT: "a",
  MAINTAIN: "m",
  REFERENCES: "x",
  SELECT: "r",
  TEMPORARY: "T",
  TRIGGER: "t",
  TRUNCATE: "D",
  UPDATE: "w",
  USAGE: "U",
};

type Privilege = keyof typeof LETTERS;
type Kind = GrantKind | "COLUMN";

/** The privileges of each kind, in the order in which a script lists them. */
const PRIVILEGES: Readonly<Record<Kind, readonly Privilege[]>> = {
  COLUMN: ["SELECT", "INSERT", "REFERENCES", "UPDATE"],
  DATABASE: ["CREATE", "CONNECT", "TEMPORARY"],
  "FOREIGN DATA WRAPPER": ["USAGE"],
  "FOREIGN SERVER": ["USAGE"],
  FUNCTION: ["EXECUTE"],
  LANGUAGE: ["USAGE"],
  "LARGE OBJECT": ["SELECT", "UPDATE"],
  PROCEDURE: ["EXECUTE"],
  SCHEMA: ["CREATE", "USAGE"],
  SEQUENCE: ["SELECT", "USAGE", "UPDATE"],
  TABLE: ["SELECT", "INSERT", "REFERENCES", "DELETE", "TRIGGER", "TRUNCATE", "MAINTAIN", "UPDATE"],
  TYPE: ["USAGE"],
};
/** The privileges that everyone has on a new object. */
const PUBLIC_PRIVILEGES: Readonly<Partial<Record<Kind, readonly Privilege[]>>> = {
  DATABASE: ["CONNECT", "TEMPORARY"],
  FUNCTION: ["EXECUTE"],
  LANGUAGE: ["USAGE"],
  PROCEDURE: ["EXECUTE"],
  TYPE: ["USAGE"],
};
const MAINTAIN_VERSION = 17;
const ITEM = /^(?<grantee>"(?:[^"]|"")*"|[^=]*)=(?<letters>[a-zA-Z*]*)\/(?<grantor>.*)$/s;

export interface Parties {
  readonly grantor: string;
  /** Empty for everyone. */
  readonly grantee: string;
}

/** One privilege that a role has from another, like a row of `aclexplode()`. */
interface Right extends Parties {
  readonly privilege: Privilege;
  readonly isGrantable: boolean;
}

/** The content of one statement. */
export interface Change extends Parties {
  readonly action: "revoke" | "grant" | "grant with option";
  readonly privileges: readonly (Privilege | "ALL")[];
}

/** The two lists of an object. */
export interface Lists {
  readonly kind: Kind;
  readonly owner: string;
  readonly initial: Acl;
  readonly acl: Acl;
}

export function keyOfParties({ grantor, grantee }: Parties): string {
  return `${grantor}\0${grantee}`;
}

function keyOfRight(right: Right): string {
  return `${keyOfParties(right)}\0${right.privilege}\0${right.isGrantable}`;
}

function rightsOfItem(item: string, possible: readonly Privilege[]): Right[] {
  const { grantee = "", letters = "", grantor = "" } = ITEM.exec(item)!.groups!;
  const rights = possible.filter((privilege) => letters.includes(LETTERS[privilege]))
    .map((privilege) => ({
      grantor: unquote(grantor),
      grantee: unquote(grantee),
      privilege,
      isGrantable: letters.includes(`${LETTERS[privilege]}*`),
    }));
  return rights.sort((a, b) => Number(a.isGrantable) - Number(b.isGrantable));
}

function rightsOfNewObject({ kind, owner }: Lists, possible: readonly Privilege[]): Right[] {
  if (kind === "COLUMN") return [];
  const given = (grantee: string, privileges: readonly Privilege[] = []) =>
    privileges.map((privilege) => ({ grantor: owner, grantee, privilege, isGrantable: false }));
  return [...given("", PUBLIC_PRIVILEGES[kind]), ...given(owner, possible)];
}

/** Returns the keys of the parties that have a right in only one of two sets. */
function differingParties(before: readonly Right[], after: readonly Right[]): Set<string> {
  const occurrences = [...groupBy([...before, ...after], keyOfRight).values()];
  return new Set(
    occurrences.filter(({ length }) => length === 1).map(([right]) => keyOfParties(right!)),
  );
}

/**
 * Returns the changes in the order in which they can be made. Where anything differs between two
 * roles, a script takes back all that the one had given the other, and gives it anew.
 *
 * @param version That of the server which has the lists, such as 15.
 */
export function changesOf(lists: Lists, version: number): Change[] {
  const possible = PRIVILEGES[lists.kind]
    .filter((privilege) => privilege !== "MAINTAIN" || version >= MAINTAIN_VERSION);
  const rightsOf = (acl: Acl) =>
    acl?.flatMap((item) => rightsOfItem(item, possible)) ?? rightsOfNewObject(lists, possible);
  const before = rightsOf(lists.initial);
  const after = rightsOf(lists.acl);

  // Other roles grant with the options that the owner gives them.
  const fromOwner = after.filter(({ grantor }) => grantor === lists.owner);
  const fromOthers = after.filter(({ grantor }) => grantor !== lists.owner);
  const differing = differingParties(before, after);
  const moves = [
    ...before.map((right) => ({ ...right, action: "revoke" } as const)),
    ...[...fromOwner, ...fromOthers].map((right) =>
      ({ ...right, action: right.isGrantable ? "grant with option" : "grant" }) as const
    ),
  ].filter((move) => differing.has(keyOfParties(move)));

  const groups = groupBy(moves, (move) => `${keyOfParties(move)}\0${move.action}`);
  return Array.from(groups.values(), (group): Change => {
    const { action, grantor, grantee } = group[0]!;
    const names = group.map(({ privilege }) => privilege);
    const isAll = names.length === possible.length;
    return { action, grantor, grantee, privileges: isAll ? ["ALL"] : names };
  });
}

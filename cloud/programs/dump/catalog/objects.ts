/** The objects of a database, as the files of this folder read them from the catalogs. */
import type { Chunks } from "../streams.ts";

/** The OIDs of the catalogs. */
export const CATALOG = {
  accessMethod: 2601,
  cast: 2605,
  collation: 3456,
  constraint: 2606,
  conversion: 2607,
  database: 1262,
  default: 2604,
  defaultPrivileges: 826,
  dictionary: 3600,
  eventTrigger: 3466,
  extension: 3079,
  language: 2612,
  largeObject: 2613,
  operator: 2617,
  operatorClass: 2616,
  operatorFamily: 2753,
  operatorMember: 2602,
  policy: 3256,
  publication: 6104,
  publishedSchema: 6237,
  publishedTable: 6106,
  relation: 1259,
  routine: 1255,
  rule: 2618,
  schema: 2615,
  searchConfiguration: 3602,
  searchParser: 3601,
  searchTemplate: 3764,
  server: 1417,
  statistics: 3381,
  supportFunction: 2603,
  transform: 3576,
  trigger: 2620,
  type: 1247,
  userMapping: 1418,
  wrapper: 2328,
} as const;

/** The OID of a catalog and that of a row in it. */
export type Address = `${number}/${string}`;

export function addressOf(catalog: keyof typeof CATALOG, oid: string): Address {
  return `${CATALOG[catalog]}/${oid}`;
}

/** The types of entries by section, in the order that they have unless one needs a later one. */
export const ORDER = {
  "pre-data": [
    ["SCHEMA"],
    ["COLLATION"],
    ["EXTENSION"],
    ["TYPE", "DOMAIN"],
    ["CAST"],
    ["FUNCTION", "PROCEDURE"],
    ["AGGREGATE"],
    ["OPERATOR"],
    ["OPERATOR FAMILY", "OPERATOR CLASS"],
    ["TEXT SEARCH DICTIONARY"],
    ["TEXT SEARCH CONFIGURATION"],
    ["FOREIGN DATA WRAPPER"],
    ["SERVER", "USER MAPPING"],
    ["TABLE", "FOREIGN TABLE", "VIEW", "MATERIALIZED VIEW", "SEQUENCE", "SEQUENCE OWNED BY"],
    ["TABLE ATTACH"],
    ["DEFAULT"],
    ["BLOB"],
    ["OTHER", "SECURITY LABEL", "SUBSCRIPTION"],
  ],
  "data": [["TABLE DATA"], ["SEQUENCE SET"], ["BLOBS"]],
  "post-data": [
    ["CONSTRAINT", "CHECK CONSTRAINT"],
    ["INDEX"],
    ["INDEX ATTACH"],
    ["STATISTICS"],
    ["RULE"],
    ["TRIGGER"],
    ["FK CONSTRAINT"],
    ["POLICY", "ROW SECURITY"],
    ["PUBLICATION"],
    ["PUBLICATION TABLE"],
    ["PUBLICATION TABLES IN SCHEMA"],
    ["DEFAULT ACL"],
    ["EVENT TRIGGER"],
    ["MATERIALIZED VIEW DATA"],
  ],
} as const;

export type ObjectType = typeof ORDER[keyof typeof ORDER][number][number];

/** Something that a comment or a privilege may be on. */
export interface Subject {
  readonly address: Address;
  readonly column?: { readonly number: number; readonly quoted: string };
  /** As a statement names it: `TABLE public.users`. */
  readonly sql: string;
  /** As an entry names it: `TABLE users`. */
  readonly label: string;
}

export interface Commented extends Subject {
  /** The comment that it has when it is created. */
  readonly initial?: string;
}

/** The items of an `aclitem[]`, or null for the privileges that such an object starts with. */
export type Acl = readonly string[] | null;

export interface Granted extends Subject {
  /** The keyword of `GRANT … ON`. */
  readonly kind: GrantKind;
  readonly acl: Acl;
  /** Its privileges before the dump is restored, if they are not the usual ones. */
  readonly initial?: Acl;
}

export type GrantKind =
  | "TABLE"
  | "SEQUENCE"
  | "FUNCTION"
  | "PROCEDURE"
  | "TYPE"
  | "SCHEMA"
  | "LANGUAGE"
  | "DATABASE"
  | "LARGE OBJECT"
  | "FOREIGN SERVER"
  | "FOREIGN DATA WRAPPER";

/** Tells whether a part is written within the object that it belongs to. */
export type IsInline = (part: DumpObject) => boolean;

export interface DumpObject {
  readonly type: ObjectType;
  readonly name: string;
  /** Orders it in its schema, in place of its name. */
  readonly sortKey?: string;
  readonly schema?: string | undefined;
  readonly owner?: string | undefined;
  readonly address?: Address | undefined;
  /** Further rows of the catalogs that its statements create. */
  readonly covers?: readonly Address[];
  /** Its needs beside those in `pg_depend`. */
  readonly needs?: readonly Address[];
  /** The OID of the table, view or sequence with which it is chosen. */
  readonly relation?: string;
  /** The extension that creates it. */
  readonly extension?: Address;
  /** Whether only a dump of the whole database has it. */
  readonly isGlobal?: boolean;

  /** Its statements. Without them, only its comments and privileges are written. */
  readonly create?: string | ((isInline: IsInline) => string | Promise<string>) | undefined;
  readonly drop?: string | undefined;
  readonly tablespace?: string | undefined;
  readonly accessMethod?: string | undefined;
  /** Pieces of its definition that become entries of their own if they cannot be created with it. */
  readonly parts?: readonly DumpObject[];
  /** For a part without a row of its own: which of its object's needs are really the part's. */
  readonly claims?: (need: Address) => boolean;
  readonly comments?: readonly Commented[];
  readonly grants?: readonly Granted[];

  readonly copy?: string | undefined;
  readonly rows?: () => Chunks;
  /** Names it, if a dump cannot represent it. */
  readonly problem?: string | undefined;
  readonly warning?: string | undefined;
}

/** The columns that most catalogs have. */
export interface Named {
  readonly oid: string;
  readonly name: string;
  readonly schema?: string;
  readonly owner?: string;
  readonly acl?: Acl;
}

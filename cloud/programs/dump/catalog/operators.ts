/** Operators, their classes and their families. */
import { indentedList, joined, statements } from "../sql_text.ts";
import { type Address, addressOf, CATALOG, type DumpObject, type Named } from "./objects.ts";
import {
  FIRST_USER_OID,
  fullName,
  functionName,
  groupBy,
  namedColumns,
  type Source,
} from "./source.ts";

interface OperatorRow extends Named {
  routine: string;
  left: string | null;
  right: string;
  commutator: string | null;
  negator: string | null;
  merges: boolean;
  hashes: boolean;
  restrict: string | null;
  join: string | null;
}

interface ClassRow extends Named {
  method: string;
  isDefault: boolean;
  type: string;
  storage: string | null;
  family: string;
}

/** An operator or a support function of a class or a family. */
interface Member {
  address: Address;
  /** The class that it has been created with, or else its family. */
  holder: Address;
  number: number;
  clause: string;
}

function methodColumn(oid: string): string {
  return `(SELECT amname FROM pg_am m WHERE m.oid = ${oid}) AS method`;
}

function operatorName(oid: string): string {
  return `(SELECT format('OPERATOR(%s.%s)', other.oprnamespace::regnamespace, other.oprname)
    FROM pg_operator other WHERE other.oid = ${oid})`;
}

export async function readOperators(source: Source): Promise<DumpObject[]> {
  const rows = await source.userRows<OperatorRow>(
    "pg_operator",
    `${namedColumns("opr")}, ${functionName("oprcode")} AS routine,
      format_type(nullif(oprleft, 0), NULL) AS left, format_type(oprright, NULL) AS right,
      ${operatorName("o.oprcom")} AS commutator, ${operatorName("o.oprnegate")} AS negator,
      oprcanmerge AS merges, oprcanhash AS hashes,
      ${functionName("oprrest")} AS restrict, ${functionName("oprjoin")} AS join`,
    // One without a function is created by being named as another's commutator or negator.
    "oprcode::oid <> 0",
  );
  return rows.map((row) => {
    const { name, schema, owner, left, right } = row;
    const address = addressOf("operator", row.oid);
    const qualified = `${source.quote(schema!)}.${name}`;
    const operands = `(${left ?? "NONE"}, ${right})`;
    const options = indentedList([
      `FUNCTION = ${row.routine}`,
      left && `LEFTARG = ${left}`,
      `RIGHTARG = ${right}`,
      row.commutator && `COMMUTATOR = ${row.commutator}`,
      row.negator && `NEGATOR = ${row.negator}`,
      row.merges && "MERGES",
      row.hashes && "HASHES",
      row.restrict && `RESTRICT = ${row.restrict}`,
      row.join && `JOIN = ${row.join}`,
    ]);
    const sql = `OPERATOR ${qualified} ${operands}`;
    return {
      type: "OPERATOR",
      name,
      sortKey: `${name}\0${operands}`,
      schema,
      owner,
      address,
      create: statements(`CREATE OPERATOR ${qualified} ${options}`),
      drop: statements(`DROP ${sql}`),
      comments: [{ address, sql, label: `OPERATOR ${name} ${operands}` }],
    };
  });
}

async function readMembers(source: Source): Promise<Map<string, Member[]>> {
  const read = async (table: string, catalog: number, number: string, clause: string) => {
    const rows = await source.select<Member>(
      `SELECT classid || '/' || objid AS address, refclassid || '/' || refobjid AS holder,
          ${number} AS number, ${clause} AS clause
        FROM ${table} o JOIN pg_depend ON classid = ${catalog} AND objid = o.oid
        WHERE o.oid >= ${FIRST_USER_OID} AND deptype IN ('a', 'i')
          AND refclassid IN (${CATALOG.operatorClass}, ${CATALOG.operatorFamily})`,
    );
    return rows.sort((a, b) => a.number - b.number);
  };

  const operators = await read(
    "pg_amop",
    CATALOG.operatorMember,
    "amopstrategy",
    `concat('OPERATOR ', amopstrategy, ' ', amopopr::regoperator,
      ' FOR ORDER BY ' || ${fullName("pg_opfamily", "opf", "amopsortfamily")})`,
  );
  const functions = await read(
    "pg_amproc",
    CATALOG.supportFunction,
    "amprocnum",
    `format('FUNCTION %s (%s, %s) %s', amprocnum, format_type(amproclefttype, NULL),
      format_type(amprocrighttype, NULL), amproc::oid::regprocedure)`,
  );
  return groupBy([...operators, ...functions], ({ holder }) => holder);
}

export async function readOperatorClasses(source: Source): Promise<DumpObject[]> {
  const families = await source.userRows<Named & { method: string }>(
    "pg_opfamily",
    `${namedColumns("opf")}, ${methodColumn("opfmethod")}`,
  );
  const classes = await source.userRows<ClassRow>(
    "pg_opclass",
    `${namedColumns("opc")}, ${methodColumn("opcmethod")}, opcdefault AS "isDefault",
      format_type(opcintype, NULL) AS type, format_type(nullif(opckeytype, 0), NULL) AS storage,
      ${fullName("pg_opfamily", "opf", "opcfamily")} AS family`,
    // Our engine lists the classes of extensions without a family.
    "opcfamily <> 0",
  );
  const members = families.length + classes.length > 0 ? await readMembers(source) : undefined;
  const membersOf = (holder: Address) => {
    const list = members?.get(holder) ?? [];
    return {
      covers: list.map(({ address }) => address),
      clauses: list.map(({ clause }) => clause),
    };
  };

  const familyObjects = families.map((row) => {
    const suffix = ` USING ${source.quote(row.method)}`;
    const object = source.describe("operatorFamily", "OPERATOR FAMILY", row, { suffix });
    const { covers, clauses } = membersOf(object.address);
    const family = `OPERATOR FAMILY ${source.qualify(row)}${suffix}`;
    const addition = clauses.length > 0 && `ALTER ${family} ADD\n    ${clauses.join(" ,\n    ")}`;
    return { ...object, covers, create: statements(`CREATE ${family}`, addition) };
  });
  const classObjects = classes.map((row) => {
    const suffix = ` USING ${source.quote(row.method)}`;
    const object = source.describe("operatorClass", "OPERATOR CLASS", row, { suffix });
    const { covers, clauses } = membersOf(object.address);
    // The list cannot be empty.
    const storage = row.storage ?? (clauses.length === 0 && row.type);
    const lines = [
      `CREATE OPERATOR CLASS ${source.qualify(row)}`,
      `${row.isDefault ? "DEFAULT " : ""}FOR TYPE ${row.type}${suffix} FAMILY ${row.family} AS`,
      joined(" ,\n    ", [storage && `STORAGE ${storage}`, ...clauses]),
    ];
    return { ...object, covers, create: statements(lines.join("\n    ")) };
  });
  return [...familyObjects, ...classObjects];
}

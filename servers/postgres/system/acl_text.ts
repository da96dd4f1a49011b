// The text form of `aclitem`, which is also how its values are held.
import { type Acl, type AclItem, EVERYBODY, letters, PRIVILEGES } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { SqlError } from "../sql_error.ts";

const ITEM = /^("(?:[^"]|"")*"|\w*)=([a-zA-Z*]*)\/(.*)$/s;

export function aclTexts({ names }: CatalogContext, acl: Acl | undefined): string[] | undefined {
  const nameOf = (oid: number) => {
    const name = oid === EVERYBODY ? "" : names.shared.findRole(oid)?.name ?? String(oid);
    return /\W/.test(name) ? `"${name.replaceAll('"', '""')}"` : name;
  };
  return acl?.map(({ grantee, grantor, granted, grantable }) =>
    `${nameOf(grantee)}=${
      granted.replace(/./g, (one) => grantable.includes(one) ? `${one}*` : one)
    }/${nameOf(grantor)}`
  );
}

export function parseAclItem({ names }: CatalogContext, text: string): AclItem {
  const match = ITEM.exec(text);
  if (!match) throw new SqlError("22P02", `invalid input syntax for type aclitem: "${text}"`);
  const oidOf = (name: string) =>
    name ? names.shared.role(name.replace(/^"|"$/g, "").replaceAll('""', '"')).oid : EVERYBODY;
  return {
    grantee: oidOf(match[1]!),
    grantor: oidOf(match[3]!),
    granted: letters((one) => match[2]!.includes(one)),
    grantable: letters((one) => match[2]!.includes(`${one}*`)),
  };
}

export function explodeAcl(
  acl: Acl,
): [grantor: number, grantee: number, privilege: string, grantable: boolean][] {
  return acl.flatMap(({ grantor, grantee, granted, grantable }) =>
    Object.entries(PRIVILEGES).filter(([, one]) => granted.includes(one)).map((
      [name, one],
    ): [number, number, string, boolean] => [
      grantor,
      grantee,
      name.toUpperCase(),
      grantable.includes(one),
    ])
  );
}

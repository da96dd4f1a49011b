// The constraint that PostgreSQL lists beside each constraint trigger.
import type { Catalog } from "../../catalog/catalog.ts";
import type { Trigger } from "../../catalog/objects.ts";
import { clauses } from "../../deparser/text.ts";
import { memberOid, memberOwners } from "../catalog_rows.ts";
import type { SystemRow } from "../system_table.ts";

export function triggerConstraintRows(catalog: Catalog, trigger: Trigger): SystemRow[] {
  if (!trigger.isConstraint) return [];
  return [{
    oid: memberOid(trigger.oid, 0),
    name: trigger.name,
    namespace: catalog.get(trigger.parent).schema,
    type: "t",
    deferrable: trigger.deferrable,
    deferred: trigger.deferred,
    enforced: true,
    validated: true,
    relid: trigger.parent,
    islocal: true,
    noinherit: true,
    fupdtype: " ",
    fdeltype: " ",
    fmatchtype: " ",
  }];
}

/** The trigger whose constraint has this OID. */
export function triggerOfConstraint(catalog: Catalog, oid: number): Trigger | undefined {
  return memberOwners(catalog, oid).filter((owner) => owner.kind === "trigger")
    .find((trigger) => trigger.isConstraint && memberOid(trigger.oid, 0) === oid);
}

export function triggerConstraintDefinition({ deferrable, deferred }: Trigger): string {
  return clauses("TRIGGER", deferrable && "DEFERRABLE", deferred && "INITIALLY DEFERRED");
}

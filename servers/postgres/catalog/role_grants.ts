// The grants of one role. Since version 16, a member has one from each grantor, and a grant depends
// on the ADMIN option of its grantor ("GRANT on Roles" in PostgreSQL's manual).
import { BOOTSTRAP_ROLE } from "./acl.ts";
import type { Membership } from "./objects.ts";
import type { SharedObjects } from "./shared_objects.ts";

export interface RoleGrant {
  member: number;
  /** The role on whose ADMIN option it rests. The first role stands for all superusers. */
  source: number;
  membership: Membership;
}

export function holdsAdmin(shared: SharedObjects, member: number, role: number): boolean {
  return shared.findRole(member)?.memberOf.some((held) => held.role === role && held.admin) ??
    false;
}

/** The grants that trace back to a superuser. */
export function supportedGrants(grants: readonly RoleGrant[]): RoleGrant[] {
  const admins = new Set([BOOTSTRAP_ROLE]);
  for (const admin of admins) {
    for (const { source, member, membership } of grants) {
      if (source === admin && membership.admin) admins.add(member);
    }
  }
  return grants.filter(({ source }) => admins.has(source));
}

export function grantsOfRole(shared: SharedObjects, role: number): RoleGrant[] {
  const grants = shared.roles.flatMap(({ oid, memberOf }) =>
    memberOf.filter((membership) => membership.role === role)
      .map((membership) => ({ member: oid, source: membership.grantor, membership }))
  );

  // Version 15 records any grantor, and so may a stored grant. A superuser must be able to revoke these.
  const supported = new Set(shared.catalog.builtins.version >= 16 ? supportedGrants(grants) : []);
  return grants.map((grant) => supported.has(grant) ? grant : { ...grant, source: BOOTSTRAP_ROLE });
}

/** The grants of other roles that rest on the ADMIN options of `grantor`. */
export function grantsBy(shared: SharedObjects, grantor: number): RoleGrant[] {
  const roles = new Set(shared.findRole(grantor)?.memberOf.map(({ role }) => role));
  return [...roles].flatMap((role) => grantsOfRole(shared, role))
    .filter(({ source }) => source === grantor);
}

import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { ARCHITECTURE } from "../images/reference.ts";
import { filterOf } from "./oci_spec.ts";

Deno.test("`filterOf()` keeps a profile's rule only for its capabilities and architectures", () => {
  const sizeOf = (...rules: object[]) => {
    const syscalls = rules.map((rule) => ({ name: "read", action: "SCMP_ACT_KILL", ...rule }));
    const profile = JSON.stringify({ defaultAction: "SCMP_ACT_ALLOW", syscalls });
    return filterOf({ SecurityOpt: [`seccomp=${profile}`] })!.code.length;
  };
  for (
    const [condition, isMet] of [
      [{ caps: ["CAP_CHOWN"] }, true],
      [{ caps: ["CAP_SYS_ADMIN"] }, false],
      [{ arches: [ARCHITECTURE] }, true],
      [{ arches: ["s390x"] }, false],
    ] as const
  ) {
    const kept = [{ includes: condition }, { excludes: condition }].map((rule) =>
      sizeOf(rule) > sizeOf()
    );
    assertEquals(kept, [isMet, !isMet], JSON.stringify(condition));
  }
});

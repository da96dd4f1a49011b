// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import * as api from "../mod.ts";
import { faultsAfterDamage, faultsBesideHousekeeping } from "./_test_disturbances.ts";
import { HAVE_GIT } from "./_test_support.ts";

const withGit = (name, fn) => Deno.test({ name, ignore: !HAVE_GIT, fn });

withGit(
  "each call gives Git's result with a repack or a prune between two file operations (seeded)",
  async () => {
    for (const seed of drawSeeds(3)) {
      assertEquals(await faultsBesideHousekeeping(api, { seed }), []);
    }
  },
);

withGit(
  "each call gives Git's result or `corrupt` after one file is damaged (seeded)",
  async () => {
    for (const seed of drawSeeds(3)) {
      assertEquals(await faultsAfterDamage(api, { seed, oneIn: 12 }), []);
    }
  },
);

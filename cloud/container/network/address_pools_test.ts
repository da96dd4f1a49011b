import { assertEquals, assertThrows } from "@std/assert";
import { ContainerError } from "../container_error.ts";
import { subnetsOf } from "./address_pools.ts";
import { formatAddress } from "./addresses.ts";

Deno.test("`subnetsOf()` divides pools in their order, and refuses what is not a pool", () => {
  const first = (pools: unknown) =>
    [...subnetsOf(pools as never).take(3)].map(({ first, prefix }) =>
      `${formatAddress(first)}/${prefix}`
    );
  const base = "198.18.0.0/28";
  assertEquals(first([{ base, size: 29 }]), ["198.18.0.0/29", "198.18.0.8/29"]);
  assertEquals(first(undefined), ["172.17.0.0/16", "172.18.0.0/16", "172.19.0.0/16"]);
  for (
    const wrong of [{}, [null], [{ size: 29 }], [{ base, size: "29" }], [{ base, size: 27 }], [{
      base,
      size: 30,
    }]]
  ) {
    assertThrows(() => first(wrong), ContainerError, "default-address-pools must be a list");
  }
});

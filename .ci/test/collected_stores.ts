/** Takes the place of `store_contract.ts`, and collects the stores instead of testing them. */
import type { StoreSubject } from "../../_internal/testing/store_contract.ts";

export const subjects: StoreSubject[] = [];

export function storeContract(subject: StoreSubject): void {
  subjects.push(subject);
}

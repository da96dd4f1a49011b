/** The folders in which releases have kept an account's key and certificates. */
import { assertEquals, fail } from "@std/assert";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { AcmeFolder, type StoredCertificate } from "./_acme_folder.ts";

const FIXTURES = { folder: new URL("./testdata/folders/acme/", import.meta.url), format: 1 };
/** It is only a name in the files: nothing connects to it. */
const DIRECTORY_URL = "https://authority.test/directory";
const NAMES = [["shop.test", "www.shop.test"], ["blog.test"]];

interface Facts {
  accountKey: string;
  certificates: StoredCertificate[];
}

recordFixtures("ACME folders", () => {
  using folder = temporaryFolder();
  const authority = new TestAuthority();
  const acme = new AcmeFolder(folder.path, DIRECTORY_URL);

  const accountKey = acme.accountKey(() => authority.issue("account").key);
  for (const names of NAMES) acme.save(names, authority.issue(names[0]!, names));

  const certificates = NAMES.map((names) => acme.load(names)!);
  saveFixture(newFixture(FIXTURES), packFolder(folder.path), { accountKey, certificates });
  return Promise.resolve();
});

ifAllowed.test("a stored ACME folder gives its key and certificates, for their authority only", () =>
  checkFixtures(FIXTURES, (fixture) => {
    using folder = temporaryFolder();
    const facts = unpackFixture<Facts>(fixture, folder.path);
    const files = packFolder(folder.path);

    const other = new AcmeFolder(folder.path, "https://other.test/directory");
    assertEquals(NAMES.map((names) => other.load(names)), [undefined, undefined]);

    const acme = new AcmeFolder(folder.path, DIRECTORY_URL);
    assertEquals(acme.accountKey(() => fail("The account's key was not found")), facts.accountKey);
    assertEquals(NAMES.map((names) => acme.load(names)), facts.certificates);
    assertEquals(packFolder(folder.path), files);
  }));

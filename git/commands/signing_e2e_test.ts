import { compare, type Step } from "../tests/_test_compare.ts";

const SIGNING: Step[] = [
  "commit -q --allow-empty -S -m signed",
  "tag -sm v1 v1",
  {
    run:
      "sh git verify-commit HEAD && git verify-tag v1 && git commit -q --allow-empty -S -m theirs",
    code: 0,
  },
  "log --format=%G?:%GS:%GT",
  "verify-commit HEAD",
  "verify-tag v1",
  "log --format=%GK:%GF:%GP --output=../keys",
  "sh git log --format=%GK:%GF:%GP | cmp - ../keys",
  "commit --allow-empty -Snobody -m unsigned",
  "sh git update-ref refs/forged $(git cat-file commit HEAD | sed s/^theirs/forged/ | git hash-object -wt commit --stdin)",
  "log -1 --format=%G? forged",
  "verify-commit forged",
  "sh gpgconf --kill all",
];

compare("signatures by OpenPGP", [
  "sh git init -q; gpg --batch --passphrase '' --quick-generate-key 'C O Mitter <committer@example.com>' ed25519 sign never",
  ...SIGNING,
], { err: false, needs: "gpg-agent" });

compare("signatures by X.509", [
  `sh git init -q; git config gpg.format x509; git config user.signingKey committer@example.com
  mkdir -m 700 ../.gnupg; printf 'disable-crl-checks\\ndisable-dirmngr\\n' >../.gnupg/gpgsm.conf
  gpg --batch --passphrase '' --quick-generate-key key rsa1024 sign never
  grip=$(basename ../.gnupg/private-keys-v1.d/*.key .key)
  printf 'Key-Type: RSA\\nKey-Grip: %s\\nKey-Usage: sign,cert\\nSerial: 01\\nName-DN: CN=Committer\\nName-Email: committer@example.com\\n' $grip |
    gpgsm --batch --generate-key | gpgsm --import
  gpgsm --with-colons -K | awk -F: '/^fpr/ { print $10, "S relax" }' >../.gnupg/trustlist.txt
  gpgconf --reload gpg-agent`,
  ...SIGNING,
], { err: false, needs: "gpgsm" });

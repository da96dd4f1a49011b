/** The formats of the password hashes that can be verified. */

/** Its groups are the cost, the block size, the passes, the salt and the digest. */
export const SCRYPT: RegExp =
  /^\$scrypt\$ln=([1-9]|1[0-8]),r=([1-8]),p=([1-9]|1[0-6])\$([\w+/]+)\$([\w+/]{22,86})$/;

export const BCRYPT: RegExp = /^\$2[aby]\$(?<cost>0[4-9]|1[0-8])\$[./A-Za-z\d]{53}$/;

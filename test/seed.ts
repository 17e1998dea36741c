import * as fc from 'fast-check';

// Properties draw from a fixed seed, so that only a change can fail them. `.ci/long` sets new ones.
const seed = BigInt(process.env.EVENKEEL_SEED ?? 1);
fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(seed & 0x7fff_ffffn) });

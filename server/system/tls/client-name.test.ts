import { expect, it } from 'vitest';
import { nameProblem } from '../../core/access/grant.ts';
import { KeyUse } from './certificate.ts';
import { clientNameOf } from './client-name.ts';
import { type CertSubject, issueCert, validFor } from './issue.ts';

const SPIFFE = 'spiffe://bank.example/ns/cards/sa/cards';

function named(subject: Partial<CertSubject>) {
  const all = { commonNames: [], hosts: [], uses: [KeyUse.client], ...subject };
  return clientNameOf(issueCert(all, null, validFor(1)).chain[0]);
}

it.each<[string, Partial<CertSubject>]>([
  ['cert:cards', { commonNames: ['cards'], hosts: ['a.example'], uris: [SPIFFE] }],
  [`uri:${SPIFFE}`, { hosts: ['a.example'], uris: [SPIFFE] }],
  ['dns:cards.bank.example', { hosts: ['10.0.0.1', 'Cards.bank.example', 'a.example'] }],
  ['dn:CN=Bob,CN=Users', { commonNames: ['Users', 'Bob'], hosts: ['a.example'] }],
  ['dn:CN=Müller\\, Bob,CN=Users', { commonNames: ['Users', 'Müller, Bob'] }],
])('gives the name %s, for which there can be a grant', (name, subject) => {
  expect(named(subject)).toEqual({ name });
  expect(nameProblem(name)).toBeNull();
});

it("gives no certificate another's name, whatever text its fields hold", () => {
  const subjects: Partial<CertSubject>[] = [
    ...['bob', 'dns:bob', 'uri:bob', 'CN=bob,CN=Users', 'server:1'].flatMap((text) => [
      { commonNames: [text] },
      { commonNames: ['Users', text] },
      { hosts: [text.split(',')[0]!] },
      { uris: [text.split(',')[0]!] },
    ]),
    { commonNames: ['Others', 'bob'] },
    { commonNames: ['Users', 'a', 'bob'] },
    { commonNames: ['Users', 'bob,CN=a'] },
    { commonNames: ['Users', 'a\nCN=bob'] },
  ];
  const names = subjects.map((subject) => (named(subject) as { name: string }).name);
  for (const name of names) expect(name).toMatch(/^(cert|dn|dns|uri):/);
  expect(new Set(names).size).toBe(subjects.length);
});

it.each<[string, Partial<CertSubject>]>([
  ['no common name, URI or DNS name', { hosts: ['10.0.0.1'] }],
  ['several URIs', { uris: [SPIFFE, `${SPIFFE}2`], hosts: ['a.example'] }],
  ['wildcard in its first DNS name', { hosts: ['*.bank.example', 'a.example'] }],
  ['wildcard as its common name', { commonNames: ['*.bank.example'], uris: [SPIFFE] }],
  ['plain characters', { hosts: [`a.example, URI:${SPIFFE}`] }],
  ['plain characters', { commonNames: ['Users', 'B\u200bob'] }],
  ['1 to 257 plain characters', { uris: [SPIFFE.padEnd(258, 'x')] }],
])('refuses with "%s"', (text, subject) => {
  expect(named(subject)).toEqual({ problem: expect.stringContaining(text) });
});

import { afterAll } from 'vitest';
import { removeAllFolders } from '../sim/books/folder.ts';

// Test files share a process, and most of their simulated worlds are just dropped.
afterAll(removeAllFolders);

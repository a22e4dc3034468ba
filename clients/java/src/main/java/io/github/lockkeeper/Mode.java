package io.github.lockkeeper;

import java.util.List;
import java.util.stream.Stream;

/**
 * A kind of queue entry, with the names of its znodes. The leader adds no aliases for a ZooKeeper session, so a
 * contender creates them itself. The leader recognizes them by their names, order and common zxid, and deletes them
 * with the entry. See "kazoo and compat=all" in docs/reference/zookeeper-znodes.md.
 */
enum Mode {
    MUTEX("-lock-", "__lock__"),
    WRITE("-__WRIT__", "__lock__", "-wr-lock-"),
    READ("-__READ__", "__rlock__", "-rd-lock-");

    private final String entry;
    private final String kazooAlias;
    private final List<String> mutexAliases; // for Curator's InterProcessMutex

    Mode(String entry, String kazooAlias, String... mutexAliases) {
        this.entry = entry;
        this.kazooAlias = kazooAlias;
        this.mutexAliases = List.of(mutexAliases);
    }

    /** Returns the name of the entry, without its sequence number. */
    String entryName(String id) {
        return "_c_" + id + entry;
    }

    /** Returns the names of the entry and its aliases, in the order in which one request must create them. */
    Stream<String> names(String id) {
        return Stream.concat(Stream.of(entryName(id), "k" + id.replace("-", "") + kazooAlias),
                mutexAliases.stream().map(alias -> "_c_" + id + alias));
    }
}

package io.github.lockkeeper;

import java.util.Scanner;

/** Holds a lock. After a line of input, it checks its hold and writes through the fence, whatever the check says. */
final class HolderProgram {
    private HolderProgram() {}

    public static void main(String[] arguments) throws Exception {
        var member = new Member(arguments[0], arguments[1]);
        String name = arguments[2];
        try (var curator = Fixture.connect(Fixture.builder(member.zooKeeper(), Fixture.SHORT));
                Hold hold = new Lockkeeper(curator).lock(name);
                var input = new Scanner(System.in)) {
            hold.onLoss(loss -> System.out.println("lost " + loss.reason()));
            String write = "fences/" + name + "/check?token=" + hold.token();
            member.post(write).ok();
            System.out.println("token " + hold.token());
            input.nextLine();
            System.out.println("held " + hold.isHeld());
            System.out.println("write " + member.post(write).status());
            input.nextLine();
        }
    }
}

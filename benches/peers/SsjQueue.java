// M/M/s+M as an SSJ event model, at load 1 with a mean patience of two handle times. It prints customers a second of CPU.
//
// java -cp CLASS_PATH_OF_SSJ SsjQueue.java SERVERS CUSTOMERS

import java.lang.management.ManagementFactory;
import java.util.ArrayDeque;
import java.util.Map;
import umontreal.ssj.rng.MRG32k3a;
import umontreal.ssj.rng.RandomStream;
import umontreal.ssj.simevents.Event;
import umontreal.ssj.simevents.Sim;
import umontreal.ssj.simevents.eventlist.BinaryTree;

public class SsjQueue {
    // Erlang A's abandonment by servers, as in python_peers.py.
    static final Map<Integer, Double> EXACT = Map.of(100, 0.0330301525, 1_000, 0.0104505429);

    final RandomStream arrivals = new MRG32k3a();
    final RandomStream handleTimes = new MRG32k3a();
    final RandomStream patience = new MRG32k3a();
    final ArrayDeque<Customer> queue = new ArrayDeque<>();
    int servers;
    int busy;
    long remaining;
    long abandoned;
    double totalWait;

    class Arrival extends Event {
        public void actions() {
            if (--remaining > 0) schedule(exponential(arrivals) / servers);
            if (busy < servers) {
                busy++;
                new Departure().schedule(exponential(handleTimes));
            } else {
                Customer customer = new Customer();
                queue.add(customer);
                customer.schedule(2 * exponential(patience));
            }
        }
    }

    // A waiting customer. The event is the end of their patience.
    class Customer extends Event {
        final double arrived = Sim.time();
        boolean hasLeft;

        public void actions() {
            hasLeft = true;
            abandoned++;
            totalWait += Sim.time() - arrived;
        }
    }

    class Departure extends Event {
        public void actions() {
            Customer next = queue.poll();
            while (next != null && next.hasLeft) next = queue.poll();
            if (next == null) {
                busy--;
                return;
            }
            next.cancel();
            totalWait += Sim.time() - next.arrived;
            schedule(exponential(handleTimes));
        }
    }

    static double exponential(RandomStream stream) {
        return -Math.log(stream.nextDouble());
    }

    // Returns the share that abandoned.
    static double simulate(int servers, long customers) {
        SsjQueue model = new SsjQueue();
        model.servers = servers;
        model.remaining = customers;
        Sim.init(new BinaryTree());
        model.new Arrival().schedule(0);
        Sim.start();
        return (double) model.abandoned / customers;
    }

    public static void main(String[] arguments) {
        int servers = Integer.parseInt(arguments[0]);
        long customers = Long.parseLong(arguments[1]);
        // The first run lets the just-in-time compiler finish.
        simulate(servers, customers);
        var threads = ManagementFactory.getThreadMXBean();
        long startNs = threads.getCurrentThreadCpuTime();
        double share = simulate(servers, customers);
        long cpuNs = threads.getCurrentThreadCpuTime() - startNs;
        if (Math.abs(share - EXACT.get(servers)) > 4 * 0.0003 * Math.sqrt(1e7 / customers)) {
            throw new IllegalStateException("SSJ: " + share + " abandoned, expected " + EXACT.get(servers));
        }
        String line = "  M/M/%d+M  %-13s %8.4f M customers/s of CPU  (%d customers, %.4f abandoned)%n";
        System.out.printf(line, servers, "SSJ", 1e3 * customers / cpuNs, customers, share);
    }
}
